# Adapts the links of a Markdown file for manual.sh, and leaves out the comments for Tests/Promises/guides.py.
# NAMES has a line for each copied file: its path in the sources, and its new name.
BEGIN {
    count = split(ENVIRON["NAMES"], words)
    for (i = 1; i < count; i += 2) {
        names[words[i]] = words[i + 1]
        isCopied[words[i + 1]] = 1
    }
}

# Returns the path in the sources that a link of this file leads to.
function resolved(target,    path) {
    path = FILENAME
    sub(/[^\/]*$/, "", path)
    path = path target
    while (sub(/[^\/]+\/\.\.\//, "", path)) continue
    return path
}

function adapted(link,    text, target, anchor) {
    match(link, /\]\([^()]*\)$/)
    text = substr(link, 2, RSTART - 2)
    target = substr(link, RSTART + 2, RLENGTH - 3)
    if (target ~ /^(#|[a-z]+:)/) return link
    anchor = match(target, /#/) ? substr(target, RSTART) : ""
    target = substr(target, 1, length(target) - length(anchor))
    if (resolved(target) in names) return "[" text "](" names[resolved(target)] anchor ")"
    # DocC finds a picture by its name alone.
    return (target in isCopied) ? link : text
}

!isCode && /^<!-- (run|not run|shows|file):/ { isComment = 1 }

isComment {
    isComment = !/-->/
    next
}

/^ *```/ { isCode = !isCode }

{
    line = ""
    while (!isCode && match($0, /\[[^][]*\]\([^() ]+\)/)) {
        before = substr($0, 1, RSTART - 1)
        link = substr($0, RSTART, RLENGTH)
        $0 = substr($0, RSTART + RLENGTH)
        line = line before
        # An odd number of backticks before it means that it is code.
        line = line (gsub(/`/, "`", line) % 2 ? link : adapted(link))
    }
    print line $0
}
