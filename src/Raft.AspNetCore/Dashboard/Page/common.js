'use strict';

// The helpers and the sign-in that the dashboard's pages share.
const groupName = new URLSearchParams(location.search).get('group');
// URLs are relative to the page, because an application may serve it under any path.
const base = groupName ? `groups/${encodeURIComponent(groupName)}` : '.';
const find = id => document.getElementById(id);

function element(name, text, attributes = {}) {
  const node = document.createElement(name);
  node.textContent = text;
  Object.entries(attributes).forEach(([key, value]) => node.setAttribute(key, value));
  return node;
}

function bytes(count) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let unit = 0;
  for (; count >= 1024 && unit < units.length - 1; unit++) count /= 1024;
  return `${count.toFixed(count < 10 && unit > 0 ? 1 : 0)} ${units[unit]}`;
}

function showError(text) {
  find('trouble').hidden = !text;
  find('trouble').textContent = text ?? '';
}

async function send(method, path, timeoutMs = method === 'GET' ? 4000 : 95000) {
  const token = sessionStorage.getItem('token');
  return await fetch(path.startsWith('/') ? base + path : path, {
    method,
    headers: token ? { Authorization: `Bearer ${token}` } : {},
    signal: AbortSignal.timeout(timeoutMs),
  });
}

async function confirmAction(confirmation) {
  find('confirmation-text').textContent = confirmation;
  find('confirmation').returnValue = 'no';
  find('confirmation').showModal();
  await new Promise(done => find('confirmation').addEventListener('close', done, { once: true }));
  return find('confirmation').returnValue === 'yes';
}

find('login').addEventListener('submit', event => {
  event.preventDefault();
  sessionStorage.setItem('token', find('token').value);
  find('token').value = '';
});
