// Converts what the user selects or drops into a list of upload items: files and empty folders.
const itemOf = (file, dir) => ({ file, dir, name: file.name, size: file.size, modified: file.lastModified });

// onFilesChosen calls handler whenever the user chooses files in input. A slow box shows the page
// before its scripts arrive, so files that are already chosen count too. Their event waits until the
// page's other modules have added their listeners.
export const onFilesChosen = (input, handler) => {
  input.setAttribute("autocomplete", "off"); // a browser would restore the choice after "Back" or a reload
  input.addEventListener("change", handler);
  if (input.files.length) queueMicrotask(() => input.dispatchEvent(new Event("change")));
};

// macOS stores a folder's icon in an empty file whose name is invalid on other systems.
const shouldUpload = (file) => file.name !== "Icon\r";

// Phones may give many photos the name image.jpg and the same size and time. numberDuplicates
// numbers such items within one selection, so that they can be told apart.
const numberDuplicates = (items, seen = new Map()) => {
  for (const item of items) {
    const identity = [...item.dir, item.name, item.size, item.modified].join("/");
    seen.set(identity, item.nth = (seen.get(identity) ?? 0) + 1);
  }
  return items;
};

// itemsFromFiles returns the items for files. The parts of one selection share the map seen.
export const itemsFromFiles = (files, seen) => numberDuplicates([...files].filter(shouldUpload)
  .map((file) => itemOf(file, (file.webkitRelativePath || file.name).split("/").slice(0, -1))), seen);

// readDirectory returns all entries of a folder. Browsers return them in batches of a hundred.
const readDirectory = async (folder) => {
  const reader = folder.createReader();
  const list = [];
  for (;;) {
    const batch = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    if (!batch.length) return list;
    list.push(...batch);
  }
};

// walk returns the items for entries, in order. It requests all entries concurrently, because the
// browser is slow to answer each request.
const walk = async (entries, dir) => (await Promise.all(entries.filter(shouldUpload).map(async (entry) => {
  try {
    if (entry.isFile) return itemOf(await new Promise((resolve, reject) => entry.file(resolve, reject)), dir);
    const subdir = [...dir, entry.name];
    const list = await readDirectory(entry);
    return list.length ? await walk(list, subdir) : { empty: true, dir: subdir, name: entry.name, size: 0 };
  } catch { // deleted or not permitted: report this entry and continue with the others
    return { dir, name: entry.name, size: 0, unreadable: true };
  }
}))).flat();

export const itemsFromDrop = async (transfer) => {
  const entries = [...transfer.items].map((item) => item.webkitGetAsEntry?.()).filter(Boolean); // must be read before the first await
  const files = [...transfer.files];
  if (!entries.length) return itemsFromFiles(files);
  return numberDuplicates(await walk(entries, []));
};
