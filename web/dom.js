// Builds and updates elements. A string is always inserted as text; nothing here parses markup.

const stateful = new WeakSet();
const handlers = new WeakMap();

function nodesOf(children) {
  return children.flat(Infinity)
    .filter((child) => child !== null && child !== undefined && child !== false)
    .map((child) => (child instanceof Node ? child : document.createTextNode(child)));
}

function setHandlers(element, named) {
  for (const name of Object.keys(handlers.get(element) || {})) element[name] = null;
  handlers.set(element, named);
  Object.assign(element, named);
}

function build(element, classes, args) {
  const hasAttributes = args[0] && args[0].constructor === Object;
  const named = {};
  for (const [name, value] of Object.entries(hasAttributes ? args[0] : {})) {
    if (name.startsWith('on')) named[name] = value;
    else if (name === 'style') Object.assign(element.style, value);
    else if (name === 'class') classes.push(value || '');
    else if (value !== null && value !== undefined && value !== false) {
      element.setAttribute(name, value === true ? '' : value);
    }
  }
  if (classes.length) element.setAttribute('class', classes.join(' '));
  setHandlers(element, named);
  element.append(...nodesOf(args.slice(hasAttributes ? 1 : 0)));
  return element;
}

// h('a.button', {href, onclick}, 'text', [more, children]). The attributes are optional.
export function h(selector, ...args) {
  const [tag, ...classes] = selector.split('.');
  return build(document.createElement(tag), classes, args);
}

export function svg(selector, ...args) {
  const [tag, ...classes] = selector.split('.');
  return build(document.createElementNS('http://www.w3.org/2000/svg', tag), classes, args);
}

// Marks an element that its creator updates later, so that fill() inserts it as it is.
export function keep(element) {
  stateful.add(element);
  return element;
}

function update(old, fresh) {
  if (old.nodeName !== fresh.nodeName || stateful.has(old) || stateful.has(fresh)) {
    old.replaceWith(fresh);
  } else if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data;
  } else {
    for (const name of old.getAttributeNames()) {
      if (!fresh.hasAttribute(name)) old.removeAttribute(name);
    }
    for (const { name, value } of fresh.attributes) {
      if (name === 'style') old.style.cssText = value; // the policy forbids the attribute
      else if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    }
    setHandlers(old, handlers.get(fresh));
    fill(old, ...fresh.childNodes);
  }
}

// Makes a parent's content equal to the children. It changes only what differs, so a periodic
// update preserves the focus, the selection and scroll positions.
export function fill(parent, ...children) {
  const old = [...parent.childNodes];
  const fresh = nodesOf(children);
  fresh.forEach((node, i) => {
    if (!old[i] || old[i].parentNode !== parent) parent.append(node);
    else if (old[i] !== node) update(old[i], node);
  });
  while (parent.childNodes.length > fresh.length) parent.lastChild.remove();
}

// Loads a page's own style sheet.
export function useStyle(file) {
  document.head.append(h('link', { rel: 'stylesheet', href: `/web/${file}` }));
}

// The query of a URL. A list repeats its name, and empty values are omitted.
export function queryString(params) {
  const pairs = Object.entries(params).flatMap(([name, values]) => [values].flat()
    .filter((value) => value !== null && value !== undefined && value !== '')
    .map((value) => [name, value]));
  return pairs.length ? `?${new URLSearchParams(pairs)}` : '';
}

// The address of a page: href(['nodes', '10.0.0.1'], {range: '1h'}). Colons stay, so that times are readable.
export function href(path, query = {}) {
  return `#/${path.map(encodeURIComponent).join('/')}${queryString(query).replaceAll('%3A', ':')}`;
}
