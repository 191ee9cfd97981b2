// Marionette runs this script inside Thunderbird, as the body of a function. The first argument
// names an action, and the others are passed to that action. The actions call the modules that
// Thunderbird's dialogs call, so every request to a box is Thunderbird's own.

const load = path => ChromeUtils.importESModule(`resource:///modules/${path}.sys.mjs`);
const { cal } = load("calendar/calUtils");
const { CalEvent } = load("CalEvent");
const { CardDAVDirectory } = load("CardDAVDirectory");
const { CardDAVUtils } = load("CardDAVUtils");
const { MailServices } = load("MailServices");
const { VCardUtils } = load("VCardUtils");

const calendar = () => cal.manager.getCalendars().find(c => c.type == "caldav");
const events = () =>
  calendar().getItemsAsArray(Ci.calICalendar.ITEM_FILTER_TYPE_EVENT, 0, null, null);
const findEvent = async title => (await events()).find(e => e.title == title);

function addressBook() {
  const type = Ci.nsIAbManager.CARDDAV_DIRECTORY_TYPE;
  return CardDAVDirectory.forFile(MailServices.ab.directories.find(d => d.dirType == type).fileName);
}
const findContact = name => addressBook().childCards.find(c => c.displayName == name);

// findByName returns the discovered calendar or address book with the given name.
function findByName(collections, name) {
  const found = collections.find(c => c.name == name);
  if (!found) {
    throw new Error(`discovered ${collections.map(c => c.name)}, but not ${name}`);
  }
  return found;
}

// notification resolves at the next observer notification with the given topic. Thunderbird saves
// passwords and contacts in the background, and reports completion only in this way.
function notification(topic) {
  return new Promise(resolve => {
    Services.obs.addObserver(function observer() {
      Services.obs.removeObserver(observer, topic);
      resolve();
    }, topic);
  });
}

const actions = {
  async "calendars.connect"(url, login, password, name) {
    const passwordSaved = notification("passwordmgr-storage-changed");
    const byProvider = await cal.provider.detection.detect(login, password, url, true, [], {});
    const found = findByName([...byProvider.values()].flat().filter(c => c.type == "caldav"), name);
    found.setProperty("cache.enabled", true); // "Offline Support", which the dialog turns on
    await passwordSaved;
    cal.manager.registerCalendar(found);
    await calendar().wrappedJSObject.synchronize();
  },
  async "calendars.sync"() {
    await calendar().wrappedJSObject.synchronize();
    return (await events()).map(e => e.title);
  },
  async "calendars.add"(text) {
    await calendar().addItem(new CalEvent(text));
  },
  async "calendars.rename"(title, newTitle) {
    const event = await findEvent(title);
    const changed = event.clone();
    changed.title = newTitle;
    await calendar().modifyItem(changed, event);
  },
  async "calendars.remove"(title) {
    await calendar().deleteItem(await findEvent(title));
  },

  async "contacts.connect"(url, login, password, name) {
    findByName(await CardDAVUtils.detectAddressBooks(login, password, url), name).create();
    await notification("addrbook-directory-synced");
  },
  async "contacts.sync"() {
    await addressBook().syncWithServer();
    return addressBook().childCards.map(c => c.displayName);
  },
  async "contacts.add"(text) {
    addressBook().addCard(VCardUtils.vCardToAbCard(text));
    await notification("addrbook-contact-updated"); // Thunderbird has read the contact back
  },
  async "contacts.rename"(name, newName) {
    const contact = findContact(name);
    contact.displayName = newName;
    addressBook().modifyCard(contact);
    await notification("addrbook-contact-updated");
  },
  async "contacts.remove"(name) {
    addressBook().deleteCards([findContact(name)]);
    await notification("addrbook-directory-request-end");
  },
};

const [action, ...parameters] = arguments;
return actions[action](...parameters).catch(error => {
  throw new Error(String(error)); // Marionette drops the message of an XPCOM exception
});
