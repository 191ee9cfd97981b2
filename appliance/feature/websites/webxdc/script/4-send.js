// Sending updates. An update stays in the browser's outbox until a box has acknowledged it. Sending
// an update more than once is harmless.

const updatesURL = new URL(`${setup.base}_updates`, location.href).href;
const nativeFetch = window.fetch.bind(window);

// requestJSON returns the box's response. On failure it returns { why, again }: a message, and the
// number of seconds after which to retry, if a retry makes sense.
async function requestJSON(url, seconds, options = {}, controller = new AbortController()) {
  const timer = setTimeout(() => controller.abort(), seconds * 1000);
  try {
    const response = await nativeFetch(url, { ...options, signal: controller.signal, cache: "no-store" });
    if (response.headers.get("Content-Type")?.startsWith("application/json")) {
      const answer = await response.json();
      if (response.ok || answer.why) return answer;
    }
    if (response.status < 500 && response.status !== 429) return { why: messages.who, again: 30 };
  } catch { /* treated like an unreachable box */ } finally {
    clearTimeout(timer);
  }
  return { why: messages.away, again: 2 };
}

// sleep resolves after some seconds, or earlier when wakeSleepers signals that a retry may succeed.
const sleepers = new Set();
const wakeSleepers = () => sleepers.forEach((end) => end());
const sleep = (seconds) => new Promise((done) => {
  const end = () => { clearTimeout(timer); sleepers.delete(end); done(); };
  const timer = setTimeout(end, seconds * 1000);
  sleepers.add(end);
});
addEventListener("online", wakeSleepers);
document.addEventListener("visibilitychange", wakeSleepers);

const outbox = internalStore.keys("out:").map(internalStore.get).filter((entry) => entry && (entry.secret || entry.as === visitor.addr)).sort((a, b) => a.n - b.n);
let sending = false;
let outboxIsVolatile = !nativeStorage;
let lastNumber = outbox.at(-1)?.n ?? 0;

function sendUpdate(update) {
  if (update?.payload === undefined) throw new TypeError("webxdc.sendUpdate: an update needs a payload");
  const text = JSON.stringify(update);
  if (new Blob([text]).size > setup.maxSize) {
    showNotice("large", `${messages.refused} ${messages.large}`, { trouble: true, buttons: [[messages.close, () => showNotice("large")]] });
    throw new RangeError("webxdc.sendUpdate: larger than sendUpdateMaxSize");
  }
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  lastNumber = Math.max(lastNumber + 1, Date.now());
  const queued = { n: lastNumber, key, as: visitor.addr, secret: visitor.secret, name: visitor.secret && visitor.name, update: JSON.parse(text) };
  if (!internalStore.set(`out:${key}`, queued)) outboxIsVolatile = true;
  outbox.push(queued);
  flushOutbox();
}

async function flushOutbox() {
  if (sending) return;
  sending = true;
  let lastResponse, warned = false;
  const warnUnsent = (why = "") => {
    warned = true;
    showNotice("send", `${outboxIsVolatile ? messages["waits.open"] : messages.waits} ${why}`.trim(), { trouble: true, buttons: [[messages.retry, wakeSleepers]] });
  };
  for (let tries = 0; outbox.length > 0;) {
    const body = JSON.stringify(outbox[0]);
    const slowTimer = setTimeout(() => warned || warnUnsent(), 4000);
    lastResponse = await requestJSON(updatesURL, 20 + body.length / 10_000, { method: "POST", body });
    clearTimeout(slowTimer);
    if (lastResponse.again) {
      if (++tries > 1 || lastResponse.again > 1) warnUnsent(lastResponse.why);
      await sleep(Math.max(lastResponse.again, Math.min(tries, 15)));
    } else if (!lastResponse.why || await confirmDiscard(lastResponse.why)) {
      internalStore.remove(`out:${outbox.shift().key}`);
      tries = 0;
    }
  }
  sending = false;
  if (lastResponse?.why) location.reload(); // the app may still be showing the discarded update
  else showNotice("send", lastResponse?.onItsWay ? messages.way : warned && messages.sent, { seconds: lastResponse?.onItsWay ? 10 : 3 });
}

// confirmDiscard asks the visitor about a rejected update. It resolves to true to discard the
// update, or to false to retry.
const confirmDiscard = (why) => new Promise((done) => {
  const choose = (drop) => () => { showNotice("send"); done(drop); };
  showNotice("send", `${messages.refused} ${why}`, { trouble: true, buttons: [[messages.retry, choose(false)], [messages.drop, choose(true)]] });
});

addEventListener("beforeunload", (e) => { if (outbox.length > 0 && outboxIsVolatile) e.preventDefault(); });
flushOutbox();

