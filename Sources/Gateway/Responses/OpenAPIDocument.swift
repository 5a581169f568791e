/// The gateway's description in OpenAPI 3.1 (https://spec.openapis.org/oas/v3.1.0), as served on the admin port.
public enum OpenAPIDocument {
    public static let text = """
        {
          "openapi": "3.1.0",
          "info": {
            "title": "Mastergate's HTTP gateway",
            "version": "1",
            "description": "Redis by plain HTTP, always at the current master. GET /COMMAND/arg/... as in Webdis; several commands in one request as in Upstash's REST dialect; channels as streams; WebSockets at /.json and /.raw."
          },
          "security": [{}, {"basic": []}, {"bearer": []}, {"queryToken": []}],
          "paths": {
            "/{command}": {
              "get": {
                "operationId": "run",
                "summary": "Run a command",
                "parameters": [{"$ref": "#/components/parameters/command"}, \(formatParameters)],
                \(responses)
              },
              "head": {
                "operationId": "head",
                "summary": "The head of the same",
                "parameters": [{"$ref": "#/components/parameters/command"}],
                \(responses)
              },
              "put": {
                "operationId": "put",
                "summary": "Run a command whose last argument is the body",
                "parameters": [{"$ref": "#/components/parameters/command"}, \(formatParameters)],
                "requestBody": {"required": true, "content": {"application/octet-stream": {}}},
                \(responses)
              },
              "post": {
                "operationId": "postToPath",
                "summary": "Run a command; a body is its last argument",
                "parameters": [{"$ref": "#/components/parameters/command"}, \(formatParameters)],
                "requestBody": {"content": {"application/octet-stream": {}}},
                \(responses)
              },
              "options": {
                "operationId": "options",
                "summary": "What may be asked",
                "parameters": [{"$ref": "#/components/parameters/command"}],
                "responses": {"200": {"description": "Methods and fields."}}
              }
            },
            "/{database}/{command}": {
              "get": {
                "operationId": "runInDatabase",
                "summary": "Run a command in a database",
                "parameters": [{"$ref": "#/components/parameters/database"}, {"$ref": "#/components/parameters/command"}, \(formatParameters)],
                \(responses)
              },
              "put": {
                "operationId": "putInDatabase",
                "summary": "The same with the body as its last argument",
                "parameters": [{"$ref": "#/components/parameters/database"}, {"$ref": "#/components/parameters/command"}, \(formatParameters)],
                "requestBody": {"required": true, "content": {"application/octet-stream": {}}},
                \(responses)
              }
            },
            "/": {
              "post": {
                "operationId": "post",
                "summary": "Run the command in the body: a path without its slash, or a JSON array",
                "parameters": [\(formatParameters)],
                "requestBody": {
                  "required": true,
                  "content": {
                    "text/plain": {"example": "SET/key/value"},
                    "application/json": {"schema": {"$ref": "#/components/schemas/Command"}, "example": ["SET", "key", "value"]}
                  }
                },
                \(responses)
              }
            },
            "/pipeline": {
              "post": {
                "operationId": "pipeline",
                "summary": "Run commands one after the other",
                \(batch)
              }
            },
            "/multi-exec": {
              "post": {
                "operationId": "transaction",
                "summary": "Run commands as one transaction",
                \(batch)
              }
            },
            "/SUBSCRIBE/{channels}": \(stream("subscribe", "Listen to channels", "channels")),
            "/PSUBSCRIBE/{channels}": \(stream("subscribeToPatterns", "Listen to the channels that match patterns", "channels")),
            "/XREAD/STREAMS/{streams}": \(stream("follow", "Read streams; with text/event-stream, follow them without end", "streams")),
            "/subscribe/{channels}": \(upstashStream("upstashSubscribe", "Listen to channels", ["channels", "lastEventID"])),
            "/psubscribe/{channels}": \(upstashStream("upstashSubscribeToPatterns", "Listen to patterns", ["channels", "lastEventID"])),
            "/monitor": \(upstashStream("upstashMonitor", "Listen to the commands of all clients", [])),
            "/.json": \(webSocket("webSocket", "JSON arrays")),
            "/.raw": \(webSocket("rawWebSocket", "Redis's protocol"))
          },
          "components": {
            "securitySchemes": {"basic": {"type": "http", "scheme": "basic"}, "bearer": {"type": "http", "scheme": "bearer"},
              "queryToken": {"type": "apiKey", "in": "query", "name": "_token"}},
            "parameters": {
              "type": {"name": "type", "in": "query", "schema": {"type": "string"}, "description": "Content type of the answer, in a text format"},
              "sep": {
                "name": "sep",
                "in": "query",
                "schema": {"type": "string"},
                "description": "What stands between the elements of a list in a text format; for .txt a line break by default"
              },
              "filename": {"name": "filename", "in": "query", "schema": {"type": "string"}, "description": "What a browser saves the body as"},
              "jsonp": {"name": "jsonp", "in": "query", "schema": {"type": "string"}, "description": "The function that JSON is passed to, where http.jsonp is on"},
              "encoding": {
                "name": "encoding",
                "in": "query",
                "schema": {"type": "string", "enum": ["base64"]},
                "description": "Strings of JSON in base64, so that no byte is lost"
              },
              "command": {
                "name": "command",
                "in": "path",
                "required": true,
                "schema": {"type": "string"},
                "description": "The command and its arguments between slashes, each percent-encoded: SET/key/value; behind the last one perhaps a format: .json .raw .txt .xml .msg .html .xhtml .js .css .png .jpg .jpeg .bin",
                "example": "GET/hello.txt"
              },
              "callback": {"name": "callback", "in": "query", "schema": {"type": "string"}, "description": "The same as jsonp"},
              "range": {"name": "Range", "in": "header", "schema": {"type": "string"}, "description": "A part of a string in a text format"},
              "ifNoneMatch": {"name": "If-None-Match", "in": "header", "schema": {"type": "string"}, "description": "ETags that the client has"},
              "upstashEncoding": {"name": "Upstash-Encoding", "in": "header", "schema": {"type": "string", "enum": ["base64"]}},
              "responseFormat": {
                "name": "Upstash-Response-Format",
                "in": "header",
                "schema": {"type": "string", "enum": ["json", "resp2"]},
                "description": "In Upstash's dialect, resp2 gives the replies in Redis's protocol"
              },
              "syncToken": {
                "name": "Upstash-Sync-Token",
                "in": "header",
                "schema": {"type": "string"},
                "description": "From the last response, so that replicas answer only once they have the client's writes"
              },
              "lastEventID": {"name": "Last-Event-ID", "in": "header", "schema": {"type": "string"}, "description": "The event after which to go on"},
              "streams": {
                "name": "streams",
                "in": "path",
                "required": true,
                "schema": {"type": "string"},
                "description": "Keys, then an id for each, between slashes",
                "example": "temperatures/$"
              },
              "database": {"name": "database", "in": "path", "required": true, "schema": {"type": "integer", "minimum": 0}},
              "channels": {
                "name": "channels",
                "in": "path",
                "required": true,
                "schema": {"type": "string"},
                "description": "Channels between slashes",
                "example": "news/weather"
              }
            },
            "responses": {
              "Reply": {
                "description": "What Redis answered, errors included. With a token of http.token it is in Upstash's dialect: a result, or an error.",
                "content": {
                  "application/json": {"schema": {"type": "object"}, "example": {"GET": "value"}},
                  "binary/octet-stream": {},
                  "application/octet-stream": {},
                  "text/plain": {},
                  "text/html": {},
                  "text/xml": {},
                  "application/xhtml+xml": {},
                  "application/x-msgpack": {},
                  "application/javascript": {},
                  "image/png": {},
                  "image/jpeg": {},
                  "text/css": {}
                },
                "headers": {"ETag": {"schema": {"type": "string"}}}
              },
              "NotModified": {"description": "The body is the one whose ETag was named in If-None-Match."},
              "Part": {"description": "The range that was asked for."},
              \(errorResponses)
            },
            "schemas": {
              "Error": {
                "type": "object",
                "required": ["error"],
                "properties": {
                  "error": {
                    "type": "object",
                    "required": ["status", "message"],
                    "properties": {"status": {"type": "integer"}, "message": {"type": "string"}}
                  }
                }
              },
              "Command": {"type": "array", "minItems": 1, "items": {"type": ["string", "number", "boolean", "null"]}},
              "UpstashResult": {"type": "object", "required": ["result"], "properties": {"result": {"type": ["string", "integer", "null", "array"]}}},
              "UpstashError": {"type": "object", "required": ["error"], "properties": {"error": {"type": "string"}}}
            }
          }
        }
        """

    /// Every status by which a request can be refused.
    static let errors: [(status: Int, name: String, meaning: String)] = [
        (400, "BadRequest", "The request is no HTTP or no command; in Upstash's dialect and with http.error_status also an error of Redis."),
        (401, "Unauthorized", "No credentials were shown, or wrong ones."),
        (403, "Forbidden", "The rules do not let this client run the command, or the path names none."),
        (404, "Nil", "The reply is nil, which a text format cannot say."),
        (405, "WrongMethod", "The method runs no command, or not this one."),
        (406, "Inexact", "The format would damage or blur the value that was read; the message names one that fits."),
        (408, "TooSlow", "The request did not arrive in time."),
        (409, "Conflict", "With http.error_status: the state of the key does not allow the command."),
        (412, "Changed", "The value does not have the tag of If-Match."),
        (413, "TooLarge", "The body is larger than http.max_body, or has too many commands or arguments."),
        (414, "TargetTooLong", "The path is too long."),
        (415, "Compressed", "The body is compressed."),
        (416, "NoSuchRange", "The range lies outside the value."),
        (421, "UnknownHost", "The Host is not among http.hosts."),
        (426, "WrongUpgrade", "The version of WebSocket is not 13."),
        (429, "TooManyRequests", "The client is above its rate of commands; the command was not run."),
        (431, "HeadTooLarge", "The head is larger than http.max_head."),
        (501, "NotOverHTTP", "This command, method or transfer coding does not exist here."),
        (502, "Unrenderable", "The command was run, but its reply does not fit the format, http.max_reply or memory.max; or Redis refuses the user."),
        (503, "NoMaster", "There is no master or no memory at the moment; the command was not run and may be repeated."),
        (504, "Unknown", "The connection to the master was lost; whether the command was run is unknown."),
        (505, "WrongVersion", "The version of HTTP is not spoken."),
        (507, "OutOfMemory", "With http.error_status: Redis is above its maxmemory."),
    ]

    private static let errorReferences = errors.map { ##""\##($0.status)": {"$ref": "#/components/responses/\##($0.name)"}"## }.joined(
        separator: ",\n")

    private static let errorResponses = errors.map { status, name, meaning in
        let schema = ##"{"anyOf": [{"$ref": "#/components/schemas/Error"}, {"$ref": "#/components/schemas/UpstashError"}]}"##
        let headers = status == 429 || status == 503 ? #", "headers": {"Retry-After": {"schema": {"type": "integer"}}}"# : ""
        return #""\#(name)": {"description": "\#(meaning)", "content": {"application/json": {"schema": \#(schema)}}\#(headers)}"#
    }.joined(separator: ",\n")

    private static func stream(_ id: String, _ summary: String, _ parameter: String) -> String {
        """
        {"get": {
          "operationId": "\(id)",
          "summary": "\(summary)",
          "parameters": [{"$ref": "#/components/parameters/\(parameter)"}, {"$ref": "#/components/parameters/lastEventID"}],
          "responses": {
            "200": {
              "description": "Server-Sent Events for a client that accepts text/event-stream, otherwise JSON.",
              "content": {"application/json": {}, "text/event-stream": {}}
            },
            \(errorReferences)
          }
        }}
        """
    }

    /// A token chooses Upstash's dialect, in which a stream is always one of events.
    private static func upstashStream(_ id: String, _ summary: String, _ parameters: [String]) -> String {
        let references = parameters.map { ##"{"$ref": "#/components/parameters/\##($0)"}"## }.joined(separator: ", ")
        let operations = [("post", id), ("get", id + "ByGet")].map { method, id in
            """
            "\(method)": {
              "operationId": "\(id)",
              "summary": "\(summary), in Upstash's dialect",
              "security": [{"bearer": []}, {"queryToken": []}],
              "parameters": [\(references)],
              "responses": {"200": {"description": "Server-Sent Events.", "content": {"text/event-stream": {}}}, \(errorReferences)}
            }
            """
        }
        return "{\(operations.joined(separator: ",\n"))}"
    }

    private static func webSocket(_ id: String, _ format: String) -> String {
        """
        {"get": {
          "operationId": "\(id)",
          "summary": "Open a WebSocket whose messages are commands and replies as \(format)",
          "responses": {"101": {"description": "The WebSocket is open."}, \(errorReferences)}
        }}
        """
    }

    /// How an answer is written.
    private static let formatParameters = """
        {"$ref": "#/components/parameters/type"},
        {"$ref": "#/components/parameters/sep"},
        {"$ref": "#/components/parameters/filename"},
        {"$ref": "#/components/parameters/jsonp"},
        {"$ref": "#/components/parameters/callback"},
        {"$ref": "#/components/parameters/encoding"},
        {"$ref": "#/components/parameters/range"},
        {"$ref": "#/components/parameters/ifNoneMatch"},
        {"$ref": "#/components/parameters/upstashEncoding"},
        {"$ref": "#/components/parameters/responseFormat"},
        {"$ref": "#/components/parameters/syncToken"}
        """

    /// The responses to a single command.
    private static let responses = """
        "responses": {
          "200": {"$ref": "#/components/responses/Reply"},
          "304": {"$ref": "#/components/responses/NotModified"},
          "206": {"$ref": "#/components/responses/Part"},
          \(errorReferences)
        }
        """

    /// The body and the responses of a request with several commands.
    private static let batch = """
        "parameters": [{"$ref": "#/components/parameters/upstashEncoding"}, {"$ref": "#/components/parameters/responseFormat"},
          {"$ref": "#/components/parameters/syncToken"}],
        "requestBody": {
          "required": true,
          "content": {
            "application/json": {
              "schema": {"type": "array", "items": {"$ref": "#/components/schemas/Command"}},
              "example": [["SET", "key", "value"], ["GET", "key"]]
            }
          }
        },
        "responses": {
          "200": {
            "description": "An answer for each command.",
            "content": {
              "application/octet-stream": {},
              "application/json": {
                "schema": {
                  "type": "array",
                  "items": {"anyOf": [{"$ref": "#/components/schemas/UpstashResult"}, {"$ref": "#/components/schemas/UpstashError"}]}
                }
              }
            }
          },
          \(errorReferences)
        }
        """
}
