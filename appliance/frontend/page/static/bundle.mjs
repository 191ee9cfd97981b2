// Bundles let many small files share one upload request and one record in the browser's storage. A
// bundle is an unnamed upload item whose content is the concatenated content of its members.
const maxMemberBytes = 256 << 10; // larger files are not bundled
export const bundleLimits = { members: 100, bytes: 2 << 20, letters: 30000 }; // a bundle is full once it reaches one of these; letters counts path characters

const toWellFormed = (text) => text.toWellFormed?.() ?? text;
const newBundle = () => ({ members: [], files: [], dir: [], name: "", size: 0, id: [0, 1].map(() => Math.random().toString(36).slice(2)).join("") });

// bundleSmallFiles returns the items of list, with the small ones combined into bundles.
export const bundleSmallFiles = (list) => {
  const out = [];
  let bundle, pathChars;
  for (const item of list) {
    if (item.unreadable || item.size > maxMemberBytes) {
      out.push(item);
      continue;
    }
    if (!bundle || bundle.members.length >= bundleLimits.members || bundle.size >= bundleLimits.bytes || pathChars >= bundleLimits.letters) {
      out.push(bundle = newBundle());
      pathChars = 0;
    }
    const { name, size, modified, empty } = item;
    const path = toWellFormed((empty ? item.dir : [...item.dir, name]).join("/"));
    bundle.members.push({ name, path, size, modified, empty, at: bundle.size });
    bundle.files.push(item.file ?? new Blob());
    bundle.size += size;
    pathChars += path.length;
  }
  for (const item of out) if (item.members) item.file = new Blob(item.files);
  return out;
};

// expandBundles returns the files and empty folders in items, with each bundle replaced by its
// members. A member without a state of its own takes the state of its bundle.
export const expandBundles = (items) => items.flatMap((item) => item.members?.map((member) => member.state ? member : { ...member, state: item.state, why: item.why }) ?? item);

// readMembers returns the content of each member, or null for a member that has changed or
// disappeared on the user's disk since it was selected.
const readMembers = async (bundle, read) => {
  try {
    const all = await read(bundle, 0);
    return bundle.members.map(({ at, size }) => new Uint8Array(all, at, size));
  } catch {
    return Promise.all(bundle.members.map(({ size }, n) => read({ file: bundle.files[n], size }, 0).then((buffer) => new Uint8Array(buffer), () => null)));
  }
};

// encodeBundle returns a request body: one line of JSON that lists the members, then their content.
export const encodeBundle = (list, bytes = []) => {
  const parts = [new TextEncoder().encode(JSON.stringify(list) + "\n"), ...bytes];
  const body = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  parts.reduce((at, part) => (body.set(part, at), at + part.length), 0);
  return body;
};

// encodeUnsentMembers returns the request body for the members that have no state yet. It marks
// unreadable members as failed, with unreadableMessage as the reason.
export const encodeUnsentMembers = async (bundle, read, unreadableMessage) => {
  const bytes = await readMembers(bundle, read);
  const list = [];
  bundle.members.forEach((member, n) => {
    if (!member.state && !bytes[n]) Object.assign(member, { state: "failed", why: unreadableMessage });
    if (!member.state) list.push({ n, path: member.path, size: member.size, modified: Math.trunc(member.modified ?? 0), folder: member.empty });
  });
  return encodeBundle(list, list.map(({ n }) => bytes[n]));
};
