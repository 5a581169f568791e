import Routing

/// The Lua function that runs before a client's script on a standalone route. The script then sees the client's names for keys, and each of
/// its commands gets the tag.
///
/// It takes the `redis` object and the key positions of some commands; the server is asked for the keys of others. It returns the object for
/// the script, a function that returns its arguments, and `sweep`.
enum ScriptPrologue {
    /// Key positions do not say enough about these.
    static let ownCommands: Set = ["keys", "scan", "dbsize", "randomkey", "flushdb", "flushall", "swapdb", "select", "move", "copy"]

    static let text = oneLine(["(function(real, positions)", names, keyspace, databases, keys, calls, "end)"].joined(separator: "\n"))

    /// Statements that give the same `redis` object to `_G` and to code that the script compiles. New servers lack `setfenv`.
    static let globals = oneLine(
        """
        local _G, loadstring, load = (function()
          local own = {}
          for name, value in pairs(_G) do own[name] = value end
          own._G = own
          own.redis = redis
          own.server = own.server and redis
          function own.loadstring(source, name)
            local compiled, problem = loadstring(source, name)
            if not compiled then return nil, problem end
            local inScope = loadstring('local _G, loadstring, load, redis, server = ... return function(...) ' .. source .. '\\nend', name or source)
            return inScope(own, own.loadstring, own.load, redis, rawget(own, 'server'))
          end
          function own.load(reader, name)
            local pieces = {}
            for piece in reader do
              if piece == '' then break end
              pieces[#pieces + 1] = piece
            end
            return own.loadstring(table.concat(pieces), name or '=(load)')
          end
          return setmetatable(own, {__index = _G, __newindex = _G}), own.loadstring, own.load
        end)();
        """)

    /// The script must keep its line numbers.
    private static func oneLine(_ source: String) -> String {
        let lines = source.split(separator: "\n").map { line in String(line.drop { $0 == " " }) }
        return lines.filter { !$0.hasPrefix("--") }.joined(separator: " ")
    }

    /// Takes the arguments of ``ScriptCall`` away, and translates names as ``KeyRoutes`` does.
    private static let names = """
        local type, sub, lower, pop = type, string.sub, string.lower, table.remove
        local hashTag = pop(ARGV)
        local database = pop(ARGV)
        local keyCount = tonumber(pop(ARGV))
        local routes = {}
        for i = 1, tonumber(pop(ARGV)) do
          local text = pop(ARGV)
          local kind, prefix = sub(text, 1, 1), sub(text, 3)
          routes[i] = {prefix = prefix, isOwn = kind ~= 'f', removed = kind == 'r' and prefix or '', ignoresCase = sub(text, 2, 2) == 'i'}
        end
        local function tagOf(number) return number == '0' and hashTag or 'db' .. number .. ':' .. hashTag end
        local tag = tagOf(database)
        local function routeOf(key)
          for _, route in ipairs(routes) do
            local start = sub(key, 1, #route.prefix)
            if start == route.prefix or route.ignoresCase and lower(start) == lower(route.prefix) then return route.isOwn and route end
          end
        end
        -- Servers differ in how they write fractions and huge numbers.
        local function spelled(number)
          local text = string.format('%.17g', number)
          return text:find('[.e]') and real.acl_check_cmd('echo', text) and real.call('echo', number) or text
        end
        -- The reason why the next command must not run.
        local refusal
        local function serverName(key, keyTag)
          if type(key) == 'number' then key = spelled(key) end
          if type(key) ~= 'string' then return key end
          if not routes[1] then return keyTag .. key end
          local route = routeOf(key)
          if route then return keyTag .. sub(key, #route.removed + 1) end
          refusal = 'CROSSROUTE a script on a standalone route can use only keys of that route'
        end
        local function clientName(key, keyTag)
          if sub(key, 1, #keyTag) ~= keyTag then return nil end
          key = sub(key, #keyTag + 1)
          if not routes[1] then return key end
          for _, route in ipairs(routes) do
            if routeOf(route.removed .. key) == route then return route.removed .. key end
          end
        end
        for i = #KEYS, 1, -1 do KEYS[i] = i <= keyCount and clientName(KEYS[i], tag) or nil end
        local function run(call, ...)
          if not refusal then return call(...) end
          local reply = {err = refusal}
          refusal = nil
          return reply
        end
        """

    /// Commands about all keys. `sweep` returns the next cursor and the result so far.
    private static let keyspace = """
        local function sweep(cursor, pagesLeft, command, ...)
          local flushes, mode = sub(command, 1, 5) == 'flush', lower(... or 'sync')
          if not real.acl_check_cmd(command) then return {err = "NOPERM this user has no permissions to run the '" .. command .. "' command"} end
          if select('#', ...) > (flushes and 1 or 0) or mode ~= 'sync' and mode ~= 'async' then return {err = 'ERR syntax error'} end
          for _ = 1, command == 'randomkey' and 100 or 0 do
            local name = clientName(real.call('randomkey') or '', tag)
            if name then return {'0', name} end
          end
          local count, isOfAll = 0, command == 'flushall'
          repeat
            local page = real.pcall('scan', cursor, 'match', (isOfAll and '*' .. hashTag or tag) .. '*', 'count', 1000)
            if page.err then return page end
            local keys = {}
            for _, key in ipairs(page[2]) do
              if clientName(key, isOfAll and (key:match('^db%d+:') or '') .. hashTag or tag) then keys[#keys + 1] = key end
            end
            if keys[1] and command == 'randomkey' then return {'0', clientName(keys[math.random(#keys)], tag)} end
            local removed = flushes and keys[1] and real.pcall('unlink', unpack(keys))
            if type(removed) == 'table' then return removed end
            cursor = page[1]
            count = count + #keys
            pagesLeft = pagesLeft - 1
          until cursor == '0' or pagesLeft == 0
          return {cursor, flushes and {ok = 'OK'} or command == 'dbsize' and count}
        end
        local function list(call, command, words, count)
          local at = command == 'keys' and 1
          for i = 3, at and 0 or count, 2 do at = lower(tostring(words[i - 1])) == 'match' and i or at end
          if not at then
            table.insert(words, 2, '*')
            table.insert(words, 2, 'match')
            at = 3
            count = count + 2
          end
          words[at] = words[at] == '*' and tag .. '*' or serverName(words[at], tag)
          local reply = run(call, command, unpack(words, 1, count))
          if reply.err then return reply end
          local names = {}
          for _, key in ipairs(command == 'keys' and reply or reply[2]) do names[#names + 1] = clientName(key, tag) end
          return command == 'keys' and names or {reply[1], names}
        end
        """

    /// SELECT, MOVE and COPY.
    private static let databases = """
        local function crossDatabases(call, command, words, count)
          local at = command == 'select' and 1 or command == 'move' and 2
          for i = 4, at and 0 or count do at = lower(tostring(words[i - 1])) == 'db' and i or at end
          local other = tag
          if at and words[at] then
            local number = tostring(words[at])
            if number ~= '0' and not number:find('^%-?[1-9]%d*$') then return {err = 'ERR value is not an integer or out of range'} end
            if tonumber(number) < 0 or tonumber(number) >= \(DatabaseTag.databases.count) then return {err = '\(DatabaseTag.outOfRange)'} end
            other = tagOf(number)
            words[at] = 0
          end
          if command == 'move' and count == 2 then
            if other == tag then return {err = 'ERR source and destination objects are the same'} end
            local source = serverName(words[1], tag)
            if source and not real.acl_check_cmd('move', source, 0) then return call('move', source, 0) end
            local found = run(call, 'exists', source)
            return found == 1 and call('renamenx', source, serverName(words[1], other)) or found
          elseif command ~= 'select' then
            words[1] = serverName(words[1], tag)
            if command == 'copy' then words[2] = serverName(words[2], other) end
          end
          local reply = run(call, command, unpack(words, 1, count))
          if command == 'select' and reply.ok then tag = other end
          return reply
        end
        """

    /// Commands with other keys than their first argument.
    private static let keys = """
        local function keyPlaces(command, words, count)
          local known, places = positions[command] or positions[command .. '|' .. lower(tostring(words[1]))], {}
          if type(known) == 'table' then
            local first = known.first or known.count + 1
            local last = known.last or known.count + math.max(0, tonumber(words[known.count]) or 0)
            places[1] = known.other
            for i = first, last < 0 and count + 1 + last or math.min(last, count), known.step or 1 do places[#places + 1] = i end
          elseif command == 'sort' or command == 'sort_ro' then
            local option
            for i = 1, count do
              local word = lower(tostring(words[i]))
              if i == 1 or option == 'store' or option and word:find('%*') then places[#places + 1] = i end
              option = i > 1 and not option and (word == 'by' or word == 'get' or word == 'store') and word
            end
          elseif not known then
            local keys, isKey = real.pcall('command', 'getkeys', command, unpack(words, 1, count)), {}
            if keys.err and not (keys.err:find('Invalid ') or keys.err:find('argument') or keys.err:find(' args ')) then
              refusal = 'ERR a standalone route needs COMMAND GETKEYS for a command of this script; allow +command|getkeys'
            end
            for _, key in ipairs(keys) do isKey[key] = true end
            for i = 1, count do
              if type(words[i]) == 'number' then words[i] = spelled(words[i]) end
              if isKey[words[i]] then places[#places + 1] = i end
            end
            -- A value may be spelled like a key. A word is a key if changing the word changes a key.
            for n = #places, 1, -1 do
              if #places == #keys then break end
              local word, isFound = words[places[n]], false
              words[places[n]] = '\\0' .. word
              for _, key in ipairs(real.pcall('command', 'getkeys', command, unpack(words, 1, count))) do isFound = isFound or key == '\\0' .. word end
              words[places[n]] = word
              if not isFound then pop(places, n) end
            end
          end
          return places
        end
        local function withKeys(call, command, words, count)
          for _, i in ipairs(keyPlaces(command, words, count)) do words[i] = serverName(words[i], tag) end
          local reply = run(call, command, unpack(words, 1, count))
          if type(reply) ~= 'table' then return reply end
          if command == 'xread' or command == 'xreadgroup' then
            for _, stream in ipairs(reply) do stream[1] = clientName(stream[1], tag) end
            local named = {}
            for key, entries in pairs(reply.map or {}) do named[clientName(key, tag)] = entries end
            reply.map = reply.map and named
          elseif reply[1] and (command:find('^b?[lz]mpop$') or command:find('^b[lrz]pop')) then
            reply[1] = clientName(reply[1], tag)
          end
          return reply
        end
        """

    /// What the script gets in place of `redis`.
    private static let calls = """
        local realCall = real.pcall
        local function protected(...)
          local name, key = ...
          if type(name) ~= 'string' then return realCall(...) end
          local command = lower(name)
          local known = positions[command]
          if known == 1 and key then return run(realCall, name, serverName(key, tag), select(3, ...)) end
          if known == 0 or known == 1 then return realCall(...) end
          local handle = withKeys
          if command == 'dbsize' or command == 'randomkey' or command == 'flushdb' or command == 'flushall' then
            local page = sweep('0', -1, command, select(2, ...))
            return page.err and page or page[2]
          elseif command == 'swapdb' then
            return {err = 'ERR a standalone route cannot swap its databases'}
          elseif command == 'keys' or command == 'scan' then
            handle = list
          elseif command == 'select' or command == 'move' or command == 'copy' then
            handle = crossDatabases
          end
          return handle(realCall, command, {select(2, ...)}, select('#', ...) - 1)
        end
        local function call(...)
          local reply = protected(...)
          if type(reply) ~= 'table' or not reply.err then return reply end
          -- The server notes in the error the line that raises it. The client expects the line of its own call.
          local line = select(2, pcall(error, '', 3)):match(':(%d+): $')
          error(setmetatable(reply, {__newindex = function(_, field, value) rawset(reply, field, field == 'line' and line or value) end}))
        end
        local function check(name, ...)
          local command = lower(name)
          if positions[command] == 1 then return run(real.acl_check_cmd, name, serverName(..., tag), select(2, ...)) == true end
          return withKeys(real.acl_check_cmd, command, {...}, select('#', ...)) == true
        end
        return setmetatable({call = call, pcall = protected, acl_check_cmd = check}, {__index = real, __newindex = real}), function(...) return ... end, sweep
        """
}
