(() => {
  const base = document.currentScript.dataset.base, { fetch } = window, { open } = XMLHttpRequest.prototype;
  const rebased = (to) => typeof to === "string" && /^\/(?![\/\\~])/.test(to) ? base + to.slice(1) : to;
  window.fetch = (to, how) => fetch(rebased(to), how?.credentials === "include" ? { ...how, credentials: "same-origin" } : how);
  XMLHttpRequest.prototype.open = function (method, to, ...more) { open.call(this, method, rebased(to), ...more); };
  addEventListener("click", (event) => {
    const a = event.target.closest?.("a[href^='/']");
    a?.setAttribute("href", rebased(a.getAttribute("href")));
  }, true);
})();
