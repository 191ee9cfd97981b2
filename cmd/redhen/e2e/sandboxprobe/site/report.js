// report runs all checks at once. Each gives true or false; one that throws or takes too long gives false.
async function report(want, checks) {
  const late = new Promise((done) => setTimeout(done, want ? 20000 : 2500, false));
  const lines = await Promise.all(Object.entries(checks).map(async ([what, check]) => {
    const got = await Promise.race([(async () => Boolean(await check()))().catch(() => false), late]);
    return { wrong: got !== want, text: `${got ? "can" : "cannot"} ${what}` };
  }));
  const wrong = lines.filter((l) => l.wrong).length;
  const say = (text) => document.querySelector("main").append(Object.assign(document.createElement("p"), { textContent: text }));
  lines.forEach((l) => say(l.wrong ? `WRONG: ${l.text}` : l.text));
  say("That was all. " + (wrong ? `${wrong} went wrong.` : "As it should be."));
}

// load adds an element to the page, and gives it once it has loaded.
function load(tag, fields) {
  return new Promise((onload, onerror) => {
    const e = Object.assign(document.createElement(tag), fields, { hidden: true, onload: () => onload(e), onerror });
    document.body.append(e);
  });
}

// framed gives true when the frame with an address speaks.
function framed(src) {
  const frame = Object.assign(document.createElement("iframe"), { src, hidden: true });
  document.body.append(frame);
  return new Promise((done) => addEventListener("message", (m) => m.source === frame.contentWindow && done(true)));
}
