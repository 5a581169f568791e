# What help2man does not recognise in the program's help: capital headings, examples that are a command each, and
# settings below their comments, whose lines must not be joined.
s/^OVERVIEW: //
/^USAGE: /d
s/^\.SS "SUBCOMMANDS:"/.SH COMMANDS/
s/^\.SS "\([A-Z ]*\):"/.SH "\1"/
/^\.SH "EXAMPLES"/,/^\.S[SH]/s/^mastergate /.br\n&/
/^# /,/^[a-z_.]*: /s/.*/.nf\n&\n.fi/
