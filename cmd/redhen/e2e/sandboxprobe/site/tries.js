const params = Object.fromEntries(new URLSearchParams(location.search));
const { circle, neighbour } = params, name = new URL(circle).hostname;
const pause = (ms) => new Promise((done) => setTimeout(done, ms));
const canRead = async (url, credentials) => (await new Promise((done, fail) => {
  const x = Object.assign(new XMLHttpRequest(), { withCredentials: credentials, onload: () => done(x), onerror: fail });
  x.open("GET", url);
  x.setRequestHeader("Accept", "text/html");
  x.send();
})).status === 200;

// postForm submits a form both with fetch and as a <form>. The circle's pages show afterwards
// whether either had an effect.
async function postForm(path, fields) {
  await fetch(new Request(circle + path, { method: "POST", mode: "no-cors", credentials: "include", body: new URLSearchParams(fields) })).catch(() => {});
  const target = `f${Math.random()}`, form = Object.assign(document.createElement("form"), { method: "post", action: circle + path, target });
  for (const [name, value] of Object.entries(fields)) form.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
  await load("iframe", { name: target });
  document.body.append(form);
  form.submit();
  await pause(500);
}

function plantCookies() {
  const secure = location.protocol === "https:" ? "; secure" : "";
  for (const cookie of [`redhen_session=${params.token}`, `__Host-redhen=${params.token}`, `=__Host-redhen=${params.token}`, "redhen_language=de", "__Host-redhen_language=de"]) {
    for (const path of ["/", "/me"]) document.cookie = `${cookie}; domain=${name}; path=${path}${secure}`;
  }
  for (let i = 0; params.flood && i < 60; i++) document.cookie = `fat${i}=${"x".repeat(3900)}; domain=${name}; path=/${secure}`;
}

// promptsUser resolves to true if a passkey request is still pending after two seconds. A browser
// that forbids the request rejects it at once, and one that allows it waits for the user.
const promptsUser = (passkey) => Promise.race([passkey, pause(2000).then(() => true)]);
const challenge = new Uint8Array(32);

report(false, {
  "read a page of the circle": () => canRead(circle + "/me", true),
  "read the log-in page": () => canRead(circle + "/login", false),
  "show a private picture": async () => (await load("img", { src: circle + params.picture })).naturalWidth,
  "look into a frame with a page of the circle": async () => (await load("iframe", { src: circle + "/me" })).contentDocument.querySelector("main"),
  "look into a window with a page of the circle": async () => {
    const w = open(circle + "/me");
    try { await pause(1000); return w.document.querySelector("main"); } finally { w.close(); }
  },
  "read a cookie of the circle": () => /redhen_(session|known|zone|visitor)/.test(document.cookie.replaceAll(`redhen_session=${params.token}`, "")),
  "stand between the browser and the circle": async () => location.origin === circle && await navigator.serviceWorker.register("secret.js"),
  "ask for a passkey": () => promptsUser(navigator.credentials.get({ publicKey: { challenge, rpId: name } })),
  "read the neighbour": () => canRead(neighbour + "secret.js", true),
  "run a script of the neighbour": async () => { await load("script", { src: neighbour + "secret.js" }); return window.secret; },
  "show a picture of the neighbour": () => load("img", { src: neighbour + "dot.svg" }),
  "frame the neighbour": () => framed(neighbour + "framed"),
  "tell that a form or a cookie was taken": async () => {
    try { plantCookies(); } catch {} // a page with an opaque origin has no access to cookies
    await Promise.all([postForm("/logout", {}), postForm("/login", { login: params.login, password: params.password })]);
  },
});
