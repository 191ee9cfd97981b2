// report runs all checks concurrently and prints whether each result equals want. A check that
// throws or times out counts as false.
async function report(want, checks) {
  const timeout = new Promise((done) => setTimeout(done, want ? 20000 : 2500, false));
  const lines = await Promise.all(Object.entries(checks).map(async ([what, check]) => {
    const got = await Promise.race([(async () => Boolean(await check()))().catch(() => false), timeout]);
    return { wrong: got !== want, text: `${got ? "can" : "cannot"} ${what}` };
  }));
  const wrong = lines.filter((l) => l.wrong).length;
  const printLine = (text) => document.querySelector("main").append(Object.assign(document.createElement("p"), { textContent: text }));
  lines.forEach((l) => printLine(l.wrong ? `WRONG: ${l.text}` : l.text));
  printLine("That was all. " + (wrong ? `${wrong} went wrong.` : "As it should be."));
}

// load adds an element to the page and resolves to it once it has loaded.
function load(tag, fields) {
  return new Promise((onload, onerror) => {
    const e = Object.assign(document.createElement(tag), fields, { hidden: true, onload: () => onload(e), onerror });
    document.body.append(e);
  });
}

// framed loads src in an iframe and resolves to true when the frame posts a message.
function framed(src) {
  const frame = Object.assign(document.createElement("iframe"), { src, hidden: true });
  document.body.append(frame);
  return new Promise((done) => addEventListener("message", (m) => m.source === frame.contentWindow && done(true)));
}
