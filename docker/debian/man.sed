# What help2man does not recognise in the program's help: capital headings, and examples that are a command each.
s/^OVERVIEW: //
/^USAGE: /d
s/^\.SS "\(EXAMPLES\|MANUAL\|OPTIONS\):"/.SH \1/
s/^\.SS "SUBCOMMANDS:"/.SH COMMANDS/
/^\.SH EXAMPLES/,/^\.PP/s/^mastergate /.br\n&/
