# What help2man does not recognise in the program's help: capital headings, and examples that are a command each.
s/^OVERVIEW: //
/^USAGE: /d
s/^\.SS "SUBCOMMANDS:"/.SH COMMANDS/
s/^\.SS "\([A-Z ]*\):"/.SH "\1"/
/^\.SH "EXAMPLES"/,/^\.S[SH]/s/^mastergate /.br\n&/
