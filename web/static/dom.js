/** @type {Document["getElementById"]} */
export const byID = document.getElementById.bind(document);

// el makes an element. Children that are strings become text, never HTML. Attributes that are false are left out.
export function el(tag, props = {}, ...children) {
  const node = document.createElement(tag);
  for (const [k, v] of Object.entries(props)) {
    if (v !== false && v !== undefined) node.setAttribute(k, v === true ? "" : v);
  }
  node.append(...children.filter((c) => c !== null && c !== undefined && c !== ""));
  return node;
}

// update makes a node's children equal to others. It keeps those that are equal already, so that the focus and a selection stay.
export function update(node, children) {
  const old = [...node.childNodes];
  const now = children.filter(Boolean);
  now.forEach((child, i) => {
    if (!old[i]) node.append(child);
    else if (old[i].isEqualNode(child)) return;
    else if (isContainer(child) && old[i].cloneNode().isEqualNode(child.cloneNode())) update(old[i], [...child.childNodes]);
    else old[i].replaceWith(child);
  });
  for (const child of old.slice(now.length)) child.remove();
}

// A figure has listeners that know its data, so it is replaced as a whole.
const isContainer = (node) => node.nodeType === Node.ELEMENT_NODE && node.tagName !== "FIGURE";

// redraw is update, and gives the focus to the successor of an element that was replaced, as in a row that has moved.
/** @param {HTMLElement} node @param {Node[]} children */
export function redraw(node, children) {
  const focused = document.activeElement;
  update(node, children);
  if (focused.isConnected) return;
  const same = (other) => (focused.id ? other.id === focused.id : other.cloneNode().isEqualNode(focused.cloneNode()));
  const successor = /** @type {HTMLElement} */ ([...node.querySelectorAll(focused.localName)].find(same));
  (successor ?? node).focus({ preventScroll: true });
}
