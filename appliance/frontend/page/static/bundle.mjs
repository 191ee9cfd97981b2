// Small files go many in one request, and are kept in the browser as one: a bundle is an
// item whose bytes are those of its members, one after the other. It has no name of its own.
const small = 256 << 10; // bytes of a member, at most
const most = { members: 100, bytes: 2 << 20, letters: 30000 }; // a bundle that has so many takes no more

const wellFormed = (text) => text.toWellFormed?.() ?? text;
const fresh = () => ({ members: [], files: [], dir: [], name: "", size: 0, id: [0, 1].map(() => Math.random().toString(36).slice(2)).join("") });

// bundled returns a list of items in which the small ones are bundles.
export const bundled = (list) => {
  const out = [];
  let bundle, letters;
  for (const item of list) {
    if (item.unreadable || item.size > small) {
      out.push(item);
      continue;
    }
    if (!bundle || bundle.members.length >= most.members || bundle.size >= most.bytes || letters >= most.letters) {
      out.push(bundle = fresh());
      letters = 0;
    }
    const { name, size, modified, empty } = item;
    const path = wellFormed((empty ? item.dir : [...item.dir, name]).join("/"));
    bundle.members.push({ name, path, size, modified, empty, at: bundle.size });
    bundle.files.push(item.file ?? new Blob());
    bundle.size += size;
    letters += path.length;
  }
  for (const item of out) if (item.members) item.file = new Blob(item.files);
  return out;
};

// filesOf returns the files and empty folders of items. A member without a state of its own has that of its bundle.
export const filesOf = (items) => items.flatMap((item) => item.members?.map((one) => one.state ? one : { ...one, state: item.state, why: item.why }) ?? item);

// bytesOf returns those of each member, nothing for one that the person's disk does not have as it was chosen.
const bytesOf = async (bundle, read) => {
  try {
    const all = await read(bundle, 0);
    return bundle.members.map(({ at, size }) => new Uint8Array(all, at, size));
  } catch {
    return Promise.all(bundle.members.map(({ size }, n) => read({ file: bundle.files[n], size }, 0).then((one) => new Uint8Array(one), () => null)));
  }
};

// joined is the body of a request: a line that lists members, and their bytes.
export const joined = (list, bytes = []) => {
  const parts = [new TextEncoder().encode(JSON.stringify(list) + "\n"), ...bytes];
  const body = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  parts.reduce((at, part) => (body.set(part, at), at + part.length), 0);
  return body;
};

// rest returns the body for the members that have no state yet. Those that cannot be read fail with a sentence.
export const rest = async (bundle, read, unreadable) => {
  const bytes = await bytesOf(bundle, read);
  const list = [];
  bundle.members.forEach((one, n) => {
    if (!one.state && !bytes[n]) Object.assign(one, { state: "failed", why: unreadable });
    if (!one.state) list.push({ n, path: one.path, size: one.size, modified: Math.trunc(one.modified ?? 0), folder: one.empty });
  });
  return joined(list, list.map(({ n }) => bytes[n]));
};
