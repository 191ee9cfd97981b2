// File export and import. There is no chat here, so sendToChat saves the content as a download.

async function sendToChat({ file, text } = {}) {
  if (!file && !text) throw new TypeError("webxdc.sendToChat: neither a file nor a text");
  file ??= { name: "message.txt", plainText: text };
  const encodings = ["blob", "base64", "plainText"].filter((k) => file[k] !== undefined);
  if (!file.name || encodings.length !== 1) throw new TypeError("webxdc.sendToChat: a file needs a name, and one of blob, base64 and plainText");
  const bytes = encodings[0] === "base64" ? Uint8Array.from(atob(file.base64), (c) => c.charCodeAt(0)) : file[encodings[0]];
  const href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
  createElement("a", { href, download: file.name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

function importFiles({ extensions = [], mimeTypes = [], multiple = false } = {}) {
  const field = createElement("input", { type: "file", accept: [...extensions, ...mimeTypes].join(), multiple, hidden: true });
  attachHost();
  shadow.append(field);
  return new Promise((done) => {
    for (const end of ["change", "cancel"]) field.addEventListener(end, () => { field.remove(); done([...field.files]); });
    field.click();
  });
}

