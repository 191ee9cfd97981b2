(() => {
  const base = document.currentScript.dataset.base, { fetch } = window, { open } = XMLHttpRequest.prototype;
  const rebase = (url) => typeof url === "string" && /^\/(?![\/\\~])/.test(url) ? base + url.slice(1) : url;
  window.fetch = (url, options) => fetch(rebase(url), options?.credentials === "include" ? { ...options, credentials: "same-origin" } : options);
  XMLHttpRequest.prototype.open = function (method, url, ...rest) { open.call(this, method, rebase(url), ...rest); };
  addEventListener("click", (event) => {
    const a = event.target.closest?.("a[href^='/']");
    a?.setAttribute("href", rebase(a.getAttribute("href")));
  }, true);
})();
