// One album: several of its photos can be chosen, and those that friends add are drawn as they come.
import { watch } from "./draw.mjs";
import "./choose.mjs";

document.addEventListener("mended", (event) => watch(event.target));
