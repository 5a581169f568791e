/// A page for trying out a command: an input line, the gateway's answer, and the equivalent curl command.
package enum TryPage {
    /// Returns the whole document.
    ///
    /// - Parameters:
    ///   - nonce: the one in the Content-Security-Policy, which admits the page's style and script.
    ///   - port: the gateway's port; nil if it does not listen.
    package static func html(nonce: String, port: Int?) -> String {
        """
        <!doctype html>
        <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
        <title>Try a command · Mastergate</title><style nonce="\(nonce)">\(PageAssets.style)</style></head>
        <body><main id="page" data-port="\(port.map(String.init) ?? "")"><header><p class="state">Try a command</p><p class="meta"><a href="./">status</a></p></header>
        <p>It runs for real, through the HTTP gateway and under its rules.</p>
        <form id="form"><label><input id="line" name="line" aria-label="command" placeholder="SET greeting &quot;hello world&quot;" autocomplete="off" autofocus></label>
        <label><select id="format" aria-label="format"><option value="">JSON</option><option value=".raw">raw</option><option value=".txt">text</option><option value=".xml">XML</option></select></label>
        <button>Run</button></form>
        <p class="meta">Login, where the gateway wants one: <input id="login" type="password" aria-label="user:password" placeholder="user:password" autocomplete="off"></p>
        <h2>Answer</h2><output id="answer"></output><h2>The same by curl</h2><output id="curl"></output>
        <noscript>This page needs JavaScript; curl does not.</noscript></main>
        <script nonce="\(nonce)">\(script)</script></body></html>

        """
    }

    private static let script = """
        (()=>{const $=id=>document.getElementById(id);let token='';
        const words=line=>[...line.matchAll(/"((?:[^"\\\\]|\\\\.)*)"|'([^']*)'|(\\S+)/g)].map(m=>m[1]!==undefined?m[1].replace(/\\\\(.)/g,'$1'):m[2]!==undefined?m[2]:m[3]);
        const path=()=>'/'+words($('line').value).map(encodeURIComponent).join('/')+$('format').value;
        const quoted=text=>"'"+text.replace(/'/g,"'\\\\''")+"'";
        function show(){const port=$('page').dataset.port;$('curl').textContent=port&&$('line').value.trim()?'curl '+($('login').value?'-u user:password ':'')+'-X POST '+quoted('http://'+location.hostname+':'+port+path()):''}
        $('line').oninput=$('format').oninput=$('login').oninput=show;
        async function run(){const query='?login='+encodeURIComponent($('login').value?btoa(String.fromCharCode(...new TextEncoder().encode($('login').value))):'')+'&path='+encodeURIComponent(path());
        const send=()=>fetch('try'+query,{method:'PUT',headers:token?{Authorization:'Bearer '+token}:{}});let answer=await send();
        if(answer.status===403){token=prompt('admin.token, which opens this from here')||'';if(token)answer=await send()}$('answer').textContent=await answer.text()}
        $('form').onsubmit=e=>{e.preventDefault();if($('line').value.trim())run().catch(problem=>{$('answer').textContent=problem})}})();
        """
}
