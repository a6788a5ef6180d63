/** @type {Document["getElementById"]} */
export const byID = document.getElementById.bind(document);

// el makes an element. Children that are strings become text, never HTML.
export function el(tag, props = {}, ...children) {
  const node = document.createElement(tag);
  for (const [k, v] of Object.entries(props)) {
    if (k === "class") node.className = v;
    else node.setAttribute(k, v);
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
