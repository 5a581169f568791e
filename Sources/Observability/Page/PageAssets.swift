/// Style and script of the admin port's pages.
enum PageAssets {
    static let style = """
        :root{color-scheme:light dark;--ink:#1b2430;--soft:#5d6b7c;--page:#f5f6f8;--card:#fff;--line:#dfe3e8;--good:#157347;--bad:#b3261e;--warn:#9a6700;--accent:#2457c5}
        @media(prefers-color-scheme:dark){:root{--ink:#e6eaf0;--soft:#9aa7b6;--page:#12161c;--card:#1b212a;--line:#2d3642;--good:#5bc98c;--bad:#ff8a80;--warn:#e3b341;--accent:#8ab4ff}}
        *{box-sizing:border-box}body{margin:0;background:var(--page);color:var(--ink);font:15px/1.45 system-ui,sans-serif}
        main{max-width:1100px;margin:0 auto;padding:0 16px 32px}
        header{display:flex;flex-wrap:wrap;gap:4px 20px;align-items:baseline;justify-content:space-between;padding:20px 0 8px}
        .state{font-size:22px;font-weight:650;margin:0}.dot{display:inline-block;width:14px;height:14px;border-radius:50%;margin-right:10px;background:var(--good)}
        .degraded .dot{background:var(--warn)}.unavailable .dot{background:var(--bad)}.unavailable .state{color:var(--bad)}.degraded .state{color:var(--warn)}
        .meta,footer,.counts,h1 small{color:var(--soft)}.meta{margin:0}.wide{flex-basis:100%;font-size:13px}h1{font-size:26px;margin:18px 0 0;overflow-wrap:anywhere}h1 small{font-size:15px;font-weight:500;display:block}
        h1.minor{font-size:17px}h2{font-size:13px;font-weight:600;margin:0 0 6px;color:var(--soft)}section>p{margin:2px 0 12px}
        .cards{display:grid;grid-template-columns:repeat(auto-fit,minmax(220px,1fr));gap:12px;margin:10px 0}
        .card{background:var(--card);border:1px solid var(--line);border-radius:8px;padding:12px 14px;min-width:0}section>.card{margin:12px 0}
        .scroll{overflow-x:auto}table{border-collapse:collapse;width:100%;font-variant-numeric:tabular-nums}th{text-align:left;font-weight:500;color:var(--soft);font-size:13px}
        th,td{padding:4px 12px 4px 0;vertical-align:top;border-bottom:1px solid var(--line)}tr:last-child td{border-bottom:0}td{overflow-wrap:break-word}td code:not(.whole){overflow-wrap:anywhere}td:first-child{white-space:nowrap}
        code,pre,.log{font:13px/1.5 ui-monospace,monospace}.note{color:var(--soft);font-weight:400;font-size:13px}.good{color:var(--good)}.bad{color:var(--bad)}td .good,.whole{white-space:nowrap}.warn{color:var(--warn)}.lost~*{opacity:.45}
        .members td{border:0}.members tr+tr:has(td:first-child>strong){border-top:1px solid var(--line)}.members>p{margin:8px 0 0}
        .number{font-size:24px;font-weight:650;margin:0 0 4px;font-variant-numeric:tabular-nums}.figure p{margin:0}.figure .number{display:inline-block;margin-right:10px}.spark{display:block;width:100%;height:44px}
        .axis{display:flex;justify-content:space-between;padding-top:5px;border-top:1px solid var(--soft);color:var(--soft);font-size:12px;background:linear-gradient(90deg,var(--soft) 1px,transparent 0) 0 0/calc(25% - .25px) 4px repeat-x}
        summary .note{display:inline-block;margin-left:10px}details h2{margin-top:16px;color:var(--ink)}
        .finding{border-left:4px solid;margin:10px 0;padding-left:12px;color:var(--soft);overflow-wrap:anywhere}.finding.bad{color:var(--bad)}.finding.warn{color:var(--warn)}.finding p{margin:2px 0 0;color:var(--ink)}
        .finding ol,.finding ul{margin:2px 0;padding-left:24px;color:var(--ink)}.finding li{margin:3px 0}.finding summary{font-weight:500;color:var(--soft)}
        .command{display:block;width:fit-content;margin:3px 0;padding:3px 8px;background:var(--page);border:1px solid var(--line);border-radius:6px;user-select:all}
        .spark polyline{fill:none;stroke:var(--accent);stroke-width:2;vector-effect:non-scaling-stroke}.picture{width:100%;min-width:560px;height:auto;margin:10px 0 0}
        .picture .track{stroke:var(--line);stroke-width:2}.picture .held{stroke:var(--warn);stroke-width:8;opacity:.45}.picture .failing{stroke:var(--bad);stroke-width:8;opacity:.7}.picture .switch{stroke:var(--good);stroke-width:2;stroke-dasharray:4 3}
        .picture .step{paint-order:stroke;stroke:var(--card);stroke-width:4}.picture .mark{fill:var(--accent);stroke:var(--card);stroke-width:1}.picture text{fill:var(--soft);font:11px system-ui,sans-serif}
        .legend{color:var(--soft);font-size:13px;margin:0}.legend .mark{color:var(--accent)}.legend .held{color:var(--warn);margin-left:10px}.legend .failing{color:var(--bad);margin-left:10px}.legend .switch{color:var(--good);margin-left:10px}
        button{font:inherit;font-size:14px;color:var(--ink);background:var(--card);border:1px solid var(--line);border-radius:6px;padding:4px 12px;cursor:pointer}.commands{margin:0 0 12px}
        input,select,output{font:14px/1.5 ui-monospace,monospace;color:var(--ink);background:var(--card);border:1px solid var(--line);border-radius:6px;padding:8px 10px;width:100%}
        form{display:grid;grid-template-columns:1fr auto auto;gap:8px;margin:14px 0}form label{display:contents}output{display:block;white-space:pre-wrap;overflow-wrap:anywhere;min-height:42px;margin:8px 0}
        summary{cursor:pointer;font-weight:600;overflow-wrap:anywhere}details details summary,body>main>details summary{font-weight:500;color:var(--soft)}
        pre{overflow:auto;background:var(--card);border:1px solid var(--line);border-radius:8px;padding:12px}.log{padding-left:18px;overflow-wrap:anywhere}
        a{color:var(--accent)}footer{margin-top:24px;display:flex;flex-wrap:wrap;align-items:center;gap:16px}@media(max-width:700px){.picture{min-width:0;overflow:visible}.picture text{font-size:23px}.picture .step{font-size:21px}.picture .mark{r:8px}form{grid-template-columns:1fr}
        h1{font-size:21px}.members td:first-child{flex-basis:100%}
        td:first-child{white-space:normal}.broad thead,.broad td:empty{display:none}.broad tr{display:flex;flex-wrap:wrap;padding:6px 0;border-bottom:1px solid var(--line)}
        .broad tr:last-child{border-bottom:0}.broad td{border:0;padding:0 14px 0 0;min-width:0}.broad td:first-child{font-weight:600}
        .broad td+td::before{content:attr(data-head) " ";color:var(--soft);font-size:13px}}
        """

    /// Renews the page when the server reports a change, and every second while something is wrong. Sections that the reader has opened stay open,
    /// and selected text stays for up to ten seconds, so that a command can be copied.
    static let script = """
        (()=>{const page=document.getElementById('page');let busy=false;let token='';let seen=Date.now();
        function show(){page.querySelectorAll('button[data-command]').forEach(b=>{b.hidden=false})}show();
        async function command(button){const {command:name,master}=button.dataset;if(!confirm(button.textContent+(master?' ('+master+')':'')+'?'))return;
        const path=name+(master?'?master='+encodeURIComponent(master):'');const headers=token?{Authorization:'Bearer '+token}:{};
        let answer=await fetch(path,{method:'PUT',headers});if(answer.status===403){token=prompt('admin.token, which opens commands from here')||'';
        if(!token)return;answer=await fetch(path,{method:'PUT',headers:{Authorization:'Bearer '+token}})}alert((await answer.text()).trim());renew()}
        page.addEventListener('click',e=>{if(e.target.dataset&&e.target.dataset.command)command(e.target)});
        function lose(){const head=page.querySelector('header');if(head.classList.contains('lost'))return;head.className='unavailable lost';
        head.querySelector('.state').lastChild.textContent='Mastergate does not answer: connection lost, trying again. Last update at '+new Date(seen).toLocaleTimeString();document.title='No answer · Mastergate'}
        async function renew(){if(busy||String(getSelection())&&Date.now()-seen<10000)return;busy=true;try{const answer=await fetch('?part=body',{cache:'no-store',signal:AbortSignal.timeout(3000)});if(!answer.ok)return lose();
        const text=await answer.text();const open=new Map([...page.querySelectorAll('details')].map(d=>[d.id,d.open]));page.innerHTML=text;seen=Date.now();
        page.querySelectorAll('details').forEach(d=>{if(open.has(d.id))d.open=open.get(d.id)});show();
        document.title=page.querySelector('.state').textContent+' · Mastergate'}catch(e){lose()}finally{busy=false}}
        const events=new EventSource('events');events.onmessage=renew;events.onerror=renew;
        setInterval(()=>{if(!page.querySelector('header.serving')||Date.now()-seen>\(TrafficHistory.stepMilliseconds + 1000))renew()},1000)})();
        """
}
