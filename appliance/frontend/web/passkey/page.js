// Asks the browser for a passkey, and hands what it says to the box.
const trouble = document.getElementById("trouble");

async function send(path, body) {
  const answer = await fetch(path, { method: "POST", body, headers: { "Content-Type": "application/json" } });
  if (!answer.ok) throw new Error(await answer.text());
  return answer;
}

// Passkeys are bytes in a browser and base64url on their way (WebAuthn level 3, 5.1.8 to
// 5.1.10). Browsers translate by themselves only since 2024 and 2025, and some password
// managers break that: so it is done here, for all alike.
const bytes = (text) => Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (c) => c.charCodeAt(0));
const text = (buffer) => btoa(String.fromCharCode(...new Uint8Array(buffer))).replace(/\+/g, "-").replace(/\//g, "_").replace(/=/g, "");
const keys = (list) => (list || []).map((key) => ({ ...key, id: bytes(key.id) }));

async function question(path) {
  const { publicKey } = await (await send(path)).json();
  publicKey.challenge = bytes(publicKey.challenge);
  if (publicKey.user) publicKey.user.id = bytes(publicKey.user.id);
  if (publicKey.excludeCredentials) publicKey.excludeCredentials = keys(publicKey.excludeCredentials);
  if (publicKey.allowCredentials) publicKey.allowCredentials = keys(publicKey.allowCredentials);
  return { publicKey };
}

function answer({ id, rawId, type, response }) {
  const said = {};
  for (const part of ["clientDataJSON", "attestationObject", "authenticatorData", "signature", "userHandle"]) {
    if (response[part]) said[part] = text(response[part]);
  }
  return JSON.stringify({ id, rawId: text(rawId), type, response: said, clientExtensionResults: {} });
}

function when(form, act) {
  if (!form) return;
  const button = form.querySelector("button");
  if (!window.PublicKeyCredential) {
    button.disabled = true;
    trouble.textContent = trouble.dataset.unknown;
    return;
  }
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    trouble.textContent = "";
    try {
      await act();
    } catch (e) {
      trouble.textContent = e.name === "Error" ? e.message : trouble.dataset.failed;
    }
  });
}

const login = document.getElementById("login");
when(login, async () => {
  const got = await navigator.credentials.get(await question("/passkey/ask"));
  await send("/passkey/login", answer(got));
  location.assign(login.dataset.to);
});

when(document.getElementById("register"), async () => {
  const made = await navigator.credentials.create(await question("/passkey/register"));
  const name = document.getElementById("name").value;
  await send("/passkey/registered?name=" + encodeURIComponent(name), answer(made));
  location.reload();
});
