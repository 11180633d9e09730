'use strict';

// Shows a group's tables, timers and outbox, or its entities. The URL holds the view, so it can be shared, and Back works.
// Rows are whatever the application's users have typed, so they are set as text, never as HTML.
const { group: _, view = 'tables', table, cursor, ...filters } = Object.fromEntries(new URLSearchParams(location.search));
const pageSize = 25;
const previewLength = 400;
let group;

const query = parameters => `?${new URLSearchParams(Object.entries(parameters).filter(([, value]) => value != null))}`;
const urlOf = parameters => query({ group: group.name, ...parameters });
const link = (text, parameters) => element('a', text, { href: urlOf(parameters) });
const date = time => time && `${time.slice(0, 19).replace('T', ' ')} UTC`;

function container(name, ...children) {
  const node = element(name, '');
  node.append(...children.flat().filter(child => child != null));
  return node;
}

// A JavaScript number would round a 64-bit ID or a decimal.
const keepDigits = (key, value, context) =>
  typeof value === 'number' && context && `${value}` !== context.source ? JSON.rawJSON(context.source) : value;

async function request(method, path) {
  const response = await send(method, path, 95000);
  find('login').hidden = response.status !== 401;
  const body = JSON.parse(await response.text(), keepDigits);
  if (!response.ok) throw new Error(body.error);
  return body;
}

const call = (method, path, parameters = {}) =>
  request(method, `groups/${encodeURIComponent(group.name)}/${path}${query(parameters)}`);

// A request does a limited amount of work, so its page may be empty although the list continues.
async function readPage(path, member, unwrap = body => body) {
  let page = { cursor };
  do {
    page = unwrap(await call('GET', path, { ...filters, limit: pageSize, cursor: page.cursor }));
  } while (page.cursor && !page[member].length);
  const here = { view, table, ...filters };
  find('pages').replaceChildren(
    cursor ? link('First page', here) : '', page.cursor ? link('Next page', { ...here, cursor: page.cursor }) : '');
  return { items: page[member], reach: page.reach };
}

function json(value) {
  const text = JSON.stringify(value, null, 1).replace(/\n */g, ' ');
  if (text.length <= previewLength) return element('code', text);
  const preview = container('summary', element('code', `${text.slice(0, previewLength)}…`));
  return container('details', preview, element('pre', JSON.stringify(value, null, 2)));
}

// Omits the columns that are empty, such as the key of the root state.
function showItems(title, items, columns) {
  const shown = Object.entries(columns).filter(([, cell]) => items.some(item => cell(item) != null));
  const rows = items.map(item => container('tr', shown.map(([name, cell]) => {
    const node = container('td', cell(item));
    node.dataset.name = name;
    return node;
  })));
  find('title').textContent = title;
  find('items').replaceChildren(
    container('thead', container('tr', shown.map(([name]) => element('th', name)))),
    container('tbody', rows.length ? rows : container('tr', element('td', 'Nothing was found.'))));
}

function showFilters(labels) {
  const inputs = Object.entries(labels).map(([name, label]) =>
    element('input', '', { name, placeholder: label, 'aria-label': label, value: filters[name] ?? '' }));
  find('filters').replaceChildren(...inputs, element('button', 'Find'));
}

function showTables() {
  showItems('Tables', group.tables, {
    Table: one => link(one.name, { view: 'rows', table: one.name }),
    'Key type': one => one.keyType,
    Rows: one => one.rows.toLocaleString(),
    Size: one => bytes(one.bytes),
  });
  find('note').textContent = `${bytes(group.bytes)} in total, including indexes, timers and messages.`;
}

function showRequests() {
  const number = value => Number(value.rawJSON ?? value);
  const milliseconds = seconds => `${(1000 * seconds).toFixed(2)} ms`;
  showItems('Requests', group.requests, {
    Type: one => one.type,
    Runs: one => one.count.toLocaleString(),
    Failed: one => one.failures.toLocaleString(),
    Mean: one => milliseconds(number(one.totalSeconds) / one.count),
    Longest: one => milliseconds(number(one.maxSeconds)),
    'Rows per run': one => Math.round(one.rows / one.count).toLocaleString(),
  });
  find('note').textContent = 'The handlers that the leader has run since it started, by their total time.';
}

async function showRows() {
  showFilters({ key: 'Key' });
  const { items } = await readPage(`tables/${encodeURIComponent(table)}/rows`, 'rows');
  const history = key => link('History', { view: 'history', table, key });
  showItems(table, items, {
    Key: row => row.key || null,
    Value: row => json(row.value),
    Changes: row => history(row.key),
  });
  if (filters.key && !items.length) find('pages').append(history(filters.key));
}

async function showHistory() {
  const { items, reach } = await readPage(`tables/${encodeURIComponent(table)}/history`, 'changes');
  showItems(`History of ${table} ${filters.key ?? ''}`, items, {
    When: change => [date(change.at), element('small', `entry ${change.index}`)],
    Command: change => [change.command, ...(change.changed ?? []).map(text => element('small', text))],
    Value: change => change.removed ? 'removed' : json(change.value),
  });
  find('note').textContent = !reach ? '' : `The history of ${reach.group} reaches back to entry ${reach.index}`
    + `${reach.since ? ` of ${date(reach.since)}` : ''}; ${reach.reason}.`;
}

const payload = (text, otherwise) => {
  if (text == null) return element('small', otherwise);
  if (text.length <= previewLength) return element('code', text);
  return container('details', container('summary', element('code', `${text.slice(0, previewLength)}…`)), element('pre', text));
};
const exactDate = time => time && new Date(time).toISOString();
const digits = number => `${number.rawJSON ?? number}`;

async function showEntities() {
  showFilters({ match: 'Part of the ID' });
  const { items } = await readPage('entities', 'entities');
  showItems('Entities', items, {
    ID: item => link(item.entity, { view: 'events', id: item.entity }),
    'Highest number': item => digits(item.highest),
    'Deleted up to': item => item.deletedTo ? digits(item.deletedTo) : null,
    Snapshots: item => link('Snapshots', { view: 'snapshots', id: item.entity }),
  });
}

async function showEvents() {
  showFilters({ id: 'Entity', match: 'Text to find' });
  const { items } = await readPage('entities/events', 'events');
  showItems(filters.id ? `Events of ${filters.id}` : 'Events', items, {
    Entity: item => filters.id ? null : link(item.entity, { view: 'events', id: item.entity }),
    Number: item => [digits(item.number), element('small', `offset ${digits(item.offset)}`)],
    Time: item => exactDate(item.time),
    Tags: item => item.tags.join(', ') || null,
    Manifest: item => [...new Set([item.manifest, item.adapterManifest])].filter(Boolean).join(', ') || null,
    Payload: item => payload(item.payload, `${bytes(item.bytes)} of serializer ${item.serializer}`),
  });
}

async function showSnapshots() {
  const { items } = await readPage('entities/snapshots', 'snapshots');
  showItems(`Snapshots of ${filters.id}`, items, {
    Number: item => digits(item.number),
    Time: item => exactDate(item.time),
    Manifest: item => item.manifest || null,
    Payload: item => payload(item.payload, `${item.parts} parts of serializer ${item.serializer}`),
  });
}

async function showEntityGroup() {
  const links = [link('Entities', { view: 'entities' }), link('Events', { view: 'events' })];
  links[view === 'events' ? 1 : 0].ariaCurrent = 'page';
  find('views').replaceChildren(...links);
  await ({ events: showEvents, snapshots: showSnapshots }[view] ?? showEntities)();
}

function actionButton(text, action) {
  const button = element('button', text, { class: text.startsWith('Drop') ? 'bad' : '' });
  button.addEventListener('click', async () => {
    find('actions').inert = true;
    find('result').textContent = '';
    showError(null);
    await action().catch(error => showError(error.message));
    await load();
    find('actions').inert = false;
  });
  return button;
}

async function changeAll(action, selections, onProgress) {
  const total = { matched: 0, changed: 0 };
  for (const selection of selections) {
    let page = {};
    do {
      page = await call('POST', `${view}/${action}`, { ...selection, limit: 1000, cursor: page.cursor });
      total.matched += page.matched;
      total.changed += page.changed;
      onProgress?.(total);
    } while (page.cursor);
  }
  return total;
}

async function change(action, selections) {
  if (!selections.length) throw new Error('Select at least one row.');
  const noun = view === 'outbox' ? 'messages' : 'timers';
  if (action === 'drop') {
    const { matched } = await changeAll(action, selections.map(selection => ({ ...selection, 'dry-run': true })));
    if (!await confirmAction(`Drop ${matched} ${noun} of ${group.name}? This cannot be undone.`)) return;
  }
  await changeAll(action, selections, total => find('result').textContent =
    `${action === 'drop' ? 'Dropped' : 'Requeued'} ${total.changed} of ${total.matched} ${noun}.`);
}

async function togglePause({ isPaused, isCopy }) {
  const warning = isCopy ? ' This data is a copy. If its original still runs, both will send the same messages.' : '';
  if (await confirmAction(`${isPaused ? 'Resume' : 'Pause'} the ${view} of ${group.name}?${warning}`)) {
    await call('POST', `${view}/${isPaused ? 'resume' : 'pause'}`);
  }
}

async function showEffects() {
  const summary = group[view];
  const isOutbox = view === 'outbox';
  find('paused').textContent = [
    summary.isPaused && (summary.isCopy ? 'Paused, because this data is a copy from another group.' : 'Paused by an operator.'),
    summary.isPausedBySetting && `Paused by the setting raft.${view}.paused.`,
  ].filter(Boolean).join(' ');
  showFilters(isOutbox ? { type: 'Type', 'ordering-key': 'Ordering key' } : { type: 'Type', prefix: 'Start of the name' });
  const { items } = await readPage(view, 'next', body => body.groups[0]);
  const boxes = new Map(items.map(item => [item, element('input', '', { type: 'checkbox', 'aria-label': item.id })]));
  const selected = () => items.filter(item => boxes.get(item).checked).map(({ id }) => ({ id }));
  const detail = text => text ? element('small', text) : null;
  showItems(`${isOutbox ? 'Outbox' : 'Timers'}${filters.parked ? ': parked' : ''}`, items, {
    Select: item => boxes.get(item),
    [isOutbox ? 'Ordering key, ID' : 'Name']: item => isOutbox ? [item.orderingKey, detail(item.id)] : item.id,
    State: item => [element('span', item.state, { class: item.lastError ? 'bad' : '' }), detail(item.lastError)],
    Attempts: item => item.attempts,
    [isOutbox ? 'Sent' : 'Due']: item => [date(item.sentAt ?? item.dueAt), detail(item.recurrence)],
    Body: item => [detail(item.type), json(item.body)],
  });
  const changes = items.length ? Object.entries({ retry: 'Retry', drop: 'Drop' }) : [];
  find('actions').replaceChildren(
    ...changes.flatMap(([action, verb]) => [
      actionButton(`${verb} selected`, () => change(action, selected())),
      actionButton(`${verb} all that match`, () => change(action, [{ ...filters, all: true }])),
    ]),
    actionButton(`${summary.isPaused ? 'Resume' : 'Pause'} the ${view}`, () => togglePause(summary)));
}

function showViews() {
  const entry = (text, count, target, parked) => {
    const node = link(text, { view: target, parked });
    node.append(element('span', count.toLocaleString(), { class: parked && count ? 'bad' : '' }));
    if (target === (table ? 'tables' : view) && parked === filters.parked) node.ariaCurrent = 'page';
    return node;
  };
  const suffix = summary => summary.isPaused || summary.isPausedBySetting ? ' (paused)' : '';
  find('views').replaceChildren(
    entry('Tables', group.tables.length, 'tables'),
    entry('Requests', group.requests.length, 'requests'),
    entry(`Timers${suffix(group.timers)}`, group.timers.count, 'timers'),
    entry('Parked timers', group.timers.parked, 'timers', 'true'),
    entry(`Outbox${suffix(group.outbox)}`, group.outbox.count, 'outbox'),
    entry('Parked messages', group.outbox.parked, 'outbox', 'true'));
}

async function load() {
  const views = { rows: showRows, history: showHistory, timers: showEffects, outbox: showEffects, requests: showRequests };
  try {
    // Only the named group is asked, so that another one's outage does not hide it.
    const { groups, entityGroup } = await request('GET', '/tables');
    if (entityGroup) groups.push({ name: entityGroup, hasEntities: true });
    group = groups[0];
    if (!group) throw new Error('No group with a TypedStateMachine<TState> or with entities was found, so there is no data.');
    find('group').textContent = group.name;
    find('groups').replaceChildren(...groupName
      ? [element('a', 'All groups', { href: '?' })]
      : groups.slice(1).map(other => link(other.name, { group: other.name })));
    find('main').hidden = false;
    if (group.hasEntities) return await showEntityGroup();
    showViews();
    await (views[view] ?? showTables)();
  } catch (error) {
    showError(error.message);
  }
}

find('filters').addEventListener('submit', event => {
  event.preventDefault();
  const entered = [...new FormData(event.target)].filter(([, value]) => value);
  location.search = urlOf({ view, table, parked: filters.parked, ...Object.fromEntries(entered) });
});
find('login').addEventListener('submit', () => location.reload());
load();
