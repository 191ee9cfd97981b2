// Asks the browser to create or use a passkey, and sends the result to the box.
const errorText = document.getElementById("trouble");

async function post(path, body) {
  const response = await fetch(path, { method: "POST", body, headers: typeof body === "string" ? { "Content-Type": "application/json" } : {} });
  if (!response.ok) throw new Error(await response.text());
  return response;
}

// The WebAuthn API uses binary values, which travel as base64url (WebAuthn level 3, 5.1.8 to
// 5.1.10). Browsers have offered this conversion only since 2024 and 2025, and some password
// managers break it, so this script always converts by itself.
const fromBase64URL = (text) => Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (c) => c.charCodeAt(0));
const toBase64URL = (buffer) => btoa(String.fromCharCode(...new Uint8Array(buffer))).replace(/\+/g, "-").replace(/\//g, "_").replace(/=/g, "");
const decodeCredentialIDs = (list) => (list || []).map((key) => ({ ...key, id: fromBase64URL(key.id) }));

async function fetchOptions(path, form) {
  const { publicKey } = await (await post(path, form)).json();
  publicKey.challenge = fromBase64URL(publicKey.challenge);
  if (publicKey.user) publicKey.user.id = fromBase64URL(publicKey.user.id);
  if (publicKey.excludeCredentials) publicKey.excludeCredentials = decodeCredentialIDs(publicKey.excludeCredentials);
  if (publicKey.allowCredentials) publicKey.allowCredentials = decodeCredentialIDs(publicKey.allowCredentials);
  return { publicKey };
}

function encodeCredential({ id, rawId, type, response }) {
  const encoded = {};
  for (const part of ["clientDataJSON", "attestationObject", "authenticatorData", "signature", "userHandle"]) {
    if (response[part]) encoded[part] = toBase64URL(response[part]);
  }
  return JSON.stringify({ id, rawId: toBase64URL(rawId), type, response: encoded, clientExtensionResults: {} });
}

function onSubmit(form, action) {
  if (!form) return;
  const button = form.querySelector("button");
  if (!window.PublicKeyCredential) {
    button.disabled = true;
    errorText.textContent = errorText.dataset.unknown;
    return;
  }
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    errorText.textContent = "";
    try {
      await action();
    } catch (e) {
      errorText.textContent = e.name === "Error" ? e.message : errorText.dataset.failed;
    }
  });
}

const login = document.getElementById("login");
onSubmit(login, async () => {
  const credential = await navigator.credentials.get(await fetchOptions("/passkey/ask"));
  await post(login.action, encodeCredential(credential));
  location.assign(login.dataset.to);
});

// On other pages, a button confirms its form with a passkey instead of the password.
for (const button of window.PublicKeyCredential ? document.querySelectorAll("button[data-passkey]") : []) {
  const { form } = button;
  const failure = form.querySelector("[data-failed]");
  button.hidden = false;
  button.addEventListener("click", async () => {
    try {
      await post("/passkey/confirm", encodeCredential(await navigator.credentials.get(await fetchOptions("/passkey/ask"))));
      form.elements.passkey.value = "yes";
      form.querySelector(".act button").click();
      form.elements.passkey.value = ""; // a confirmation is valid only once
    } catch (e) {
      failure.hidden = false;
      failure.textContent = e.name === "Error" ? e.message : failure.dataset.failed;
    }
  });
}

onSubmit(document.getElementById("register"), async () => {
  const form = new URLSearchParams({ password: document.getElementById("password").value });
  const credential = await navigator.credentials.create(await fetchOptions("/passkey/register", form));
  const name = document.getElementById("name").value;
  await post("/passkey/registered?name=" + encodeURIComponent(name), encodeCredential(credential));
  location.reload();
});
