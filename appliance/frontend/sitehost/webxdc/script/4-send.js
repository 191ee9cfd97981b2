// Sending. An update stays in the browser until a house has answered for it; it may be sent any number of times.

const address = new URL(`${setup.base}_updates`, location.href).href;
const request = window.fetch.bind(window);

// ask returns a house's answer; else why there is none, and in how many seconds to try again, if at all.
async function ask(url, seconds, options = {}, stop = new AbortController()) {
  const timer = setTimeout(() => stop.abort(), seconds * 1000);
  try {
    const response = await request(url, { ...options, signal: stop.signal, cache: "no-store" });
    if (response.headers.get("Content-Type")?.startsWith("application/json")) {
      const answer = await response.json();
      if (response.ok || answer.why) return answer;
    }
    if (response.status < 500 && response.status !== 429) return { why: words.who, again: 30 };
  } catch { /* as if no house were there */ } finally {
    clearTimeout(timer);
  }
  return { why: words.away, again: 2 };
}

// rest ends after some seconds, or as soon as it may be worth another try.
const resting = new Set();
const wake = () => resting.forEach((end) => end());
const rest = (seconds) => new Promise((done) => {
  const end = () => { clearTimeout(timer); resting.delete(end); done(); };
  const timer = setTimeout(end, seconds * 1000);
  resting.add(end);
});
addEventListener("online", wake);
document.addEventListener("visibilitychange", wake);

const letters = ours.keys("out:").map(ours.get).filter((l) => l && (l.secret || l.as === me.addr)).sort((a, b) => a.n - b.n);
let sending = false;
let unsaved = !lasting;
let lastNumber = letters.at(-1)?.n ?? 0;

function sendUpdate(update) {
  if (update?.payload === undefined) throw new TypeError("webxdc.sendUpdate: an update needs a payload");
  const text = JSON.stringify(update);
  if (new Blob([text]).size > setup.maxSize) {
    say("large", `${words.refused} ${words.large}`, { trouble: true, buttons: [[words.close, () => say("large")]] });
    throw new RangeError("webxdc.sendUpdate: larger than sendUpdateMaxSize");
  }
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  lastNumber = Math.max(lastNumber + 1, Date.now());
  const letter = { n: lastNumber, key, as: me.addr, secret: me.secret, name: me.secret && me.name, update: JSON.parse(text) };
  if (!ours.set(`out:${key}`, letter)) unsaved = true;
  letters.push(letter);
  sendAll();
}

async function sendAll() {
  if (sending) return;
  sending = true;
  let last, told = false;
  const tell = (why = "") => {
    told = true;
    say("send", `${unsaved ? words["waits.open"] : words.waits} ${why}`.trim(), { trouble: true, buttons: [[words.retry, wake]] });
  };
  for (let tries = 0; letters.length > 0;) {
    const body = JSON.stringify(letters[0]);
    const slow = setTimeout(() => told || tell(), 4000);
    last = await ask(address, 20 + body.length / 10_000, { method: "POST", body });
    clearTimeout(slow);
    if (last.again) {
      if (++tries > 1 || last.again > 1) tell(last.why);
      await rest(Math.max(last.again, Math.min(tries, 15)));
    } else if (!last.why || await giveUp(last.why)) {
      ours.remove(`out:${letters.shift().key}`);
      tries = 0;
    }
  }
  sending = false;
  if (last?.why) location.reload(); // the app may show what it took for sent
  else say("send", last?.onItsWay ? words.way : told && words.sent, { seconds: last?.onItsWay ? 10 : 3 });
}

// giveUp has the visitor decide about an update that was refused.
const giveUp = (why) => new Promise((done) => {
  const choose = (drop) => () => { say("send"); done(drop); };
  say("send", `${words.refused} ${why}`, { trouble: true, buttons: [[words.retry, choose(false)], [words.drop, choose(true)]] });
});

addEventListener("beforeunload", (e) => { if (letters.length > 0 && unsaved) e.preventDefault(); });
sendAll();

