// Renders a description of the page into the DOM, and changes only what differs. Nodes outlive a render, and so do the focus,
// the selection and a click that has begun. Strings become text nodes, never HTML.
const svgNamespace = 'http://www.w3.org/2000/svg';
const textTag = '#text';
const ownProps = ['key', 'holdsSelection', 'whenAdded'];
const rendered = new WeakMap();

/**
 * Describes an element. Its children are elements, strings, numbers and arrays of them; null and booleans show nothing.
 * A prop is an attribute, a handler such as `onclick`, or one of these:
 * - `key` identifies the element in a list whose items come and go.
 * - `holdsSelection` keeps the content unchanged while the user has selected some of it.
 * - `whenAdded` is called with the element once it is on the page.
 */
export const h = (tag, props, ...children) => ({ tag, props: props ?? {}, children });

/** Makes the children of a DOM node match a description. */
export function render(parent, description) {
  const wanted = flatten(description, '');
  const reusable = new Map([...parent.childNodes].map(node => [rendered.get(node)?.id, node]));
  const nodes = wanted.map(item => {
    const node = reusable.get(item.id) ?? create(item, parent);
    reusable.delete(item.id);
    return node;
  });

  // Moving a node takes its focus. Once the others are removed, the remaining nodes are usually in order.
  const kept = new Set(nodes);
  [...parent.childNodes].filter(node => !kept.has(node)).forEach(node => node.remove());
  let next = parent.firstChild;
  nodes.forEach((node, position) => {
    update(node, wanted[position]);
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  });
}

// A child without a key is identified by its position, which empty children keep from shifting.
function flatten(child, path) {
  if (Array.isArray(child)) return child.flatMap((item, position) => flatten(item, `${path}/${item?.props?.key ?? position}`));
  if (child == null || child === '' || typeof child === 'boolean') return [];
  const item = typeof child === 'object' ? child : { tag: textTag, text: String(child) };
  return [{ ...item, id: `${path}:${item.tag}` }];
}

function create({ tag, props }, parent) {
  if (tag === textTag) return document.createTextNode('');
  const isSvg = tag === 'svg' || parent.namespaceURI === svgNamespace;
  const node = isSvg ? document.createElementNS(svgNamespace, tag) : document.createElement(tag);
  if (props.whenAdded) queueMicrotask(() => props.whenAdded(node));
  return node;
}

function update(node, item) {
  const before = rendered.get(node)?.props ?? {};
  rendered.set(node, item);
  if (item.tag === textTag) {
    updateText(node, item.text);
    return;
  }

  for (const name of Object.keys({ ...before, ...item.props })) {
    // The user changes `checked` too, so its previous description says nothing about the DOM.
    if (item.props[name] !== before[name] || name === 'checked') setProp(node, name, item.props[name]);
  }
  if (!item.props.holdsSelection || !hasSelection(node)) render(node, item.children);
}

function setProp(node, name, value) {
  if (ownProps.includes(name)) return;
  if (name.startsWith('on') || name === 'checked' || (name === 'value' && node instanceof HTMLInputElement)) {
    node[name] = value ?? null;
  } else if (value == null || value === false) {
    node.removeAttribute(name);
  } else {
    node.setAttribute(name, value === true ? '' : value);
  }
}

// Replaces only the characters that differ, so that a selection in the rest of the text stays.
function updateText(node, text) {
  const old = node.data;
  if (old === text) return;
  const shorter = Math.min(old.length, text.length);
  let start = 0;
  let end = 0;
  while (start < shorter && old[start] === text[start]) start++;
  while (end < shorter - start && old.at(-1 - end) === text.at(-1 - end)) end++;
  node.replaceData(start, old.length - start - end, text.slice(start, text.length - end));
}

function hasSelection(node) {
  const selection = getSelection();
  return !selection.isCollapsed && selection.containsNode(node, true);
}
