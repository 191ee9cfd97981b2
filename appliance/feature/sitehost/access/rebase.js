(() => {
  const base = document.currentScript.dataset.base, root = base.split("=")[0];
  const { fetch } = window, { open } = XMLHttpRequest.prototype, { setAttribute } = Element.prototype;
  const rebase = (url) => {
    if (typeof url !== "string") return url;
    if (url.startsWith(root) && url[root.length] !== "=") return base + url.slice(root.length);
    return /^\/(?![\/\\~])/.test(url) ? base + url.slice(1) : url;
  };
  const rebaseAttribute = (element, name) => {
    const url = element?.getAttribute?.(name);
    if (rebase(url) !== url) setAttribute.call(element, name, rebase(url));
  };
  window.fetch = (url, options) => fetch(rebase(url), options?.credentials === "include" ? { ...options, credentials: "same-origin" } : options);
  XMLHttpRequest.prototype.open = function (method, url, ...rest) { open.call(this, method, rebase(url), ...rest); };
  addEventListener("click", (event) => rebaseAttribute(event.target.closest?.("a"), "href"), true);

  // Bundlers load code, styles and images on demand by creating elements.
  for (const { prototype } of [HTMLLinkElement, HTMLScriptElement, HTMLImageElement, HTMLMediaElement, HTMLSourceElement]) {
    const name = "src" in prototype ? "src" : "href", { set } = Object.getOwnPropertyDescriptor(prototype, name);
    Object.defineProperty(prototype, name, { set(url) { set.call(this, rebase(url)); } });
    prototype.setAttribute = function (key, value) { setAttribute.call(this, key, key === name ? rebase(value) : value); };
  }
  // An image from innerHTML bypasses those setters, so it is corrected when it fails to load.
  addEventListener("error", (event) => rebaseAttribute(event.target, "src"), true);
})();
