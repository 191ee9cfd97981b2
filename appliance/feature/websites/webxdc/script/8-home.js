// A link back to the circle's web interface, for its users. The link is above the app instead of on
// top of it, so it hides nothing.

if (setup.home && top === self) {
  const height = 44;
  const style = `
    a { display: flex; align-items: center; gap: .55em; box-sizing: border-box; height: ${height}px; padding: 0 18px; color: #8a2d18; background: #faf5ec; font: 600 15px/1 system-ui, sans-serif; text-decoration: none; outline-offset: -3px; }
    a::before { content: ""; width: .5em; height: .5em; border: solid; border-width: 0 0 2px 2px; rotate: 45deg; }
    @media (prefers-color-scheme: dark) { a { color: #f29d84; background: #1c1613; } }
    @media print { a { display: none; } }`;
  const link = createElement("a", { href: setup.home }, messages.home);
  // The next site in this tab could read window.name. It is kept only while updates are unsent.
  link.onclick = () => { if (!nativeStorage && outbox.length === 0) window.name = ""; };
  const bar = document.createElement("redhen-home");
  bar.style.setProperty("display", "block", "important");
  // The bar lies in a border of the root element, so an app with "height: 100%" shrinks by the bar's
  // height. Otherwise that app would overflow, and dragging a game piece would scroll the page.
  bar.style.setProperty("margin-top", `-${height}px`, "important");
  document.documentElement.style.setProperty("border-top", `${height}px solid transparent`, "important");
  document.documentElement.style.setProperty("box-sizing", "border-box", "important");
  bar.attachShadow({ mode: "open" }).append(createElement("style", {}, style), createElement("nav", { lang: setup.lang, ariaLabel: messages.home }, link));
  document.documentElement.prepend(bar);
}
