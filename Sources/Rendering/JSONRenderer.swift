/// Renders a reply in Webdis's JSON format: an object with one member, named after the command as typed.
///
/// ```
/// +OK             {"SET":[true,"OK"]}          *2 $1 a :5     {"EVAL":["a",5]}
/// -ERR no         {"GET":[false,"ERR no"]}     %1 $1 f $1 v   {"HGETALL":{"f":"v"}}
/// $-1, *-1, _     {"GET":null}                 ,1.5  ,inf     {"X":1.5}  {"X":"inf"}
/// ```
/// The output is compact, with members in the order of the reply and text as in ``JSONText``: clients compare these bytes, and
/// ETags are derived from them. Within an aggregate a status is a string, but an error is still `[false,"…"]`. The keys of a map
/// are strings; other types are converted to text. Attributes are omitted. Some commands have a special layout; see
/// ``ReplyShape``.
public enum JSONRenderer {
    /// Appends the object for `reply`, the complete reply to the command `name`.
    public static func append(
        _ reply: Span<UInt8>, command name: Span<UInt8>, rules: RenderRules = RenderRules(), to output: inout [UInt8]
    ) -> RenderOutcome {
        let start = output.count
        var writer = JSONWriter(rules: rules)
        output.append(UInt8(ascii: "{"))
        writer.text(name, to: &output)
        output.append(UInt8(ascii: ":"))
        guard writer.reply(reply, shape: ReplyShape(command: name), to: &output) else {
            output.removeSubrange(start...)
            return .unrenderable
        }
        output.append(UInt8(ascii: "}"))
        guard writer.replaced else { return .rendered }
        return rules.isWebdis ? .renderedWithReplacements : .renderedWithEscapes
    }
}
