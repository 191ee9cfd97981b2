// Files in and out. There is no chat here: what an app sends to one is saved as a file.

async function sendToChat({ file, text } = {}) {
  if (!file && !text) throw new TypeError("webxdc.sendToChat: neither a file nor a text");
  file ??= { name: "message.txt", plainText: text };
  const forms = ["blob", "base64", "plainText"].filter((k) => file[k] !== undefined);
  if (!file.name || forms.length !== 1) throw new TypeError("webxdc.sendToChat: a file needs a name, and one of blob, base64 and plainText");
  const bytes = forms[0] === "base64" ? Uint8Array.from(atob(file.base64), (c) => c.charCodeAt(0)) : file[forms[0]];
  const href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
  element("a", { href, download: file.name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

function importFiles({ extensions = [], mimeTypes = [], multiple = false } = {}) {
  const field = element("input", { type: "file", accept: [...extensions, ...mimeTypes].join(), multiple, hidden: true });
  attach();
  shadow.append(field);
  return new Promise((done) => {
    for (const end of ["change", "cancel"]) field.addEventListener(end, () => { field.remove(); done([...field.files]); });
    field.click();
  });
}

