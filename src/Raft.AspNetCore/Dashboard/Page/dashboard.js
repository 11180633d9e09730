'use strict';

// Shows what /dashboard answers, once a second. All texts come from the network: they are set as text, never as HTML.
const wanted = new URLSearchParams(location.search).get('group');
// Relative to the page, which an application may serve below any path.
const base = wanted ? `groups/${encodeURIComponent(wanted)}` : '.';
const colors = ['#4c8dff', '#f0a04b', '#3fb37f', '#c678dd', '#e06c75', '#56b6c2', '#b8a13a'];
const find = id => document.getElementById(id);
const svg = 'http://www.w3.org/2000/svg';

function element(name, text, attributes = {}) {
  const made = document.createElement(name);
  made.textContent = text;
  Object.entries(attributes).forEach(([key, value]) => made.setAttribute(key, value));
  return made;
}

function shape(name, attributes) {
  const made = document.createElementNS(svg, name);
  Object.entries(attributes).forEach(([key, value]) => made.setAttribute(key, value));
  return made;
}

function bytes(count) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let unit = 0;
  for (; count >= 1024 && unit < units.length - 1; unit++) count /= 1024;
  return `${count.toFixed(count < 10 && unit > 0 ? 1 : 0)} ${units[unit]}`;
}

const milliseconds = value => value < 10 ? `${value.toFixed(1)} ms` : `${Math.round(value)} ms`;
const clock = time => new Date(time).toLocaleTimeString();

function trouble(text) {
  find('trouble').hidden = !text;
  find('trouble').textContent = text ?? '';
}

async function send(method, path, patience = method === 'GET' ? 4000 : 95000) {
  const token = sessionStorage.getItem('token');
  return await fetch(base + path, {
    method,
    headers: token ? { Authorization: `Bearer ${token}` } : {},
    signal: AbortSignal.timeout(patience),
  });
}

// Asks before it changes anything, and says how it went.
async function operate(question, method, path) {
  find('question-text').textContent = question;
  find('question').returnValue = 'no';
  find('question').showModal();
  await new Promise(done => find('question').addEventListener('close', done, { once: true }));
  if (find('question').returnValue !== 'yes') return;
  try {
    const answer = await send(method, path);
    const body = await answer.json();
    refusal = answer.ok ? null : body.error;
  } catch {
    refusal = 'There was no answer. It may have been done.';
  }
  trouble(refusal);
}

let refusal = null;

function memberRow(member, data) {
  const row = element('tr', '');
  const server = element('td', '');
  server.append(member.page && member.id !== data.server
    ? element('a', member.id, { href: new URL(location.search, member.page), title: `The page of ${member.id}` })
    : member.id);
  server.append(element('small', member.address + (member.software ? `, version ${member.software.split('+')[0]}` : '')));
  if (member.build) server.append(element('small', `${member.build.build.replace(/\+\w+/, '')}, ${member.build.runtime}`));
  const leads = member.role === 'leader';
  const role = element('td', member.role === 'silent' ? 'does not answer' : member.role,
    { class: { leader: 'leads', silent: 'bad' }[member.role] ?? '' });
  if (!member.votes) role.append(element('small', 'has no vote'));
  const checked = data.integrity?.lastCheck?.replicas.find(replica => replica.id === member.id)?.outcome;
  if (checked === 'outvoted' || checked === 'differs') role.append(element('small', 'its state differed', { class: 'bad' }));
  const match = element('td', member.matchIndex ?? '?', { 'data-name': 'Has' });
  const lag = data.commitIndex - member.matchIndex;
  if (lag > 0) match.append(element('small', `${lag} behind`));
  if (member.snapshot) {
    match.append(element('small', `gets a snapshot: ${bytes(member.snapshot.bytesSent)} of ${bytes(member.snapshot.bytes)}`));
    match.append(element('progress', '', { max: 100, value: member.snapshot.percent }));
  }
  const contact = leads ? '' : member.lastContactMs == null ? 'none yet' : milliseconds(member.lastContactMs);
  row.append(server, role, match, element('td', contact, { 'data-name': 'Contact' }), operations(member));
  return row;
}

function operations(member) {
  const cell = element('td', '', { class: 'operate' });
  const id = encodeURIComponent(member.id);
  const add = (text, question, method, path) => {
    const button = element('button', text);
    button.addEventListener('click', () => operate(question, method, path));
    cell.append(button, ' ');
  };
  if (member.votes && member.role !== 'leader') add('Make leader', `Hand leadership to ${member.id}?`, 'POST', `/leader?to=${id}`);
  if (member.votes) add('Take its vote', `Take the vote of ${member.id}? It keeps its data.`, 'POST', `/members/${id}/demote`);
  else add('Give it a vote', `Give ${member.id} a vote?`, 'POST', `/members/${id}/promote`);
  add('Remove', `Remove ${member.id} from the group?`, 'DELETE', `/members/${id}`);
  return cell;
}

// A line of values over time; a gap where there is none.
function lines(chart, data, series) {
  const from = data.now - 600000;
  const highest = Math.max(1, ...series.flatMap(one => one.points.map(point => point[1])));
  const drawn = series.flatMap(one => {
    const parts = [[]];
    let before = null;
    for (const [time, value] of one.points) {
      if (before && time - before > 12000) parts.push([]);
      parts.at(-1).push(`${((time - from) / 6000).toFixed(2)},${(100 - value / highest * 95).toFixed(1)}`);
      before = time;
    }
    return parts.map(points => shape('polyline', { points: points.join(' '), class: one.style }));
  });
  chart.setAttribute('viewBox', '0 0 100 100');
  chart.setAttribute('preserveAspectRatio', 'none');
  chart.replaceChildren(...drawn);
  return highest;
}

function showMoments(data) {
  const moments = data.moments;
  const rates = moments.slice(1).map((moment, i) =>
    [moment.time, Math.max(0, moment.commitIndex - moments[i].commitIndex) * 1000 / (moment.time - moments[i].time)]);
  const highest = lines(find('rates'), data, [{ points: rates, style: '' }]);
  find('rate').textContent = rates.length ? `${Math.round(rates.at(-1)[1])}, at most ${Math.round(highest)}` : '';

  const timed = moments.filter(moment => moment.medianMs != null);
  lines(find('latencies'), data, [
    { points: timed.map(moment => [moment.time, moment.medianMs]), style: '' },
    { points: timed.map(moment => [moment.time, moment.slowestMs]), style: 'two' },
  ]);
  const last = timed.at(-1);
  find('times').textContent = last ? `half below ${milliseconds(last.medianMs)}, the slowest ${milliseconds(last.slowestMs)}` : '';

  const names = [...new Set(moments.map(moment => moment.leader).filter(Boolean))].sort();
  const color = name => colors[names.indexOf(name) % colors.length];
  find('leaders').setAttribute('viewBox', '0 0 100 1');
  find('leaders').setAttribute('preserveAspectRatio', 'none');
  find('leaders').replaceChildren(...moments.filter(moment => moment.leader).map(moment => {
    const part = shape('rect', {
      x: (moment.time - data.now + 600000) / 6000 - 0.85, y: 0, width: 0.9, height: 1, fill: color(moment.leader),
    });
    const title = shape('title', {});
    title.textContent = `${clock(moment.time)}: ${moment.leader}`;
    part.append(title);
    return part;
  }));
  find('leader-names').replaceChildren(...names.flatMap(name => {
    const patch = shape('svg', { viewBox: '0 0 1 1' });
    patch.append(shape('rect', { width: 1, height: 1, fill: color(name) }));
    return [patch, name];
  }));
}

function showServer(data) {
  const facts = [
    ['Id', data.server ?? 'unknown'],
    ['Log', data.lastLogIndex >= data.firstLogIndex ? `entries ${data.firstLogIndex} to ${data.lastLogIndex}` : 'empty'],
    ['Applied', data.lastApplied ?? 'nothing'],
    ['Snapshot', data.snapshot ? `up to entry ${data.snapshot.index}, ${bytes(data.snapshot.size)}` : 'none'],
  ];
  if (data.integrity) {
    facts.push(['Last check', data.integrity.lastCheck?.summary ?? data.integrity.notChecked ?? 'none yet']);
    if (data.integrity.repairs) facts.push(['Repairs', data.integrity.repairs]);
  }
  if (data.disk) facts.push(['Disk', `${bytes(data.disk.free)} free of ${bytes(data.disk.total)}`]);
  if (data.restore) facts.push(['Import', `${bytes(data.restore.bytesReceived)} of ${bytes(data.restore.bytes)}`]);
  if (data.notServing) facts.push(['Serves nobody', data.notServing]);
  find('server').replaceChildren(...facts.flatMap(([name, value]) => [element('dt', name), element('dd', value)]));
}

function fill(table, items, columns, isBad) {
  table.replaceChildren();
  if (!items) return;
  table.createTHead().insertRow().append(...Object.values(columns).map(title => element('th', title)));
  table.createTBody().append(...items.map(item => {
    const row = element('tr', '', { class: isBad(item) ? 'bad' : '' });
    row.append(...Object.entries(columns).map(([key, title]) =>
      element('td', [item[key] ?? '?'].flat().join(', '), { 'data-name': title })));
    return row;
  }));
}

// A loop of its own: this answer takes a second, and needs a majority.
async function askPartitions() {
  const data = await send('GET', '/partitions', 20000).then(answer => answer.json())
    .catch(() => ({ error: 'This server does not answer.' }));
  find('partition-trouble').textContent = data.error ?? '';
  fill(find('partitions'), data.partitions, {
    id: 'Partition', slots: 'Slots', leader: 'Leader', entriesPerSecond: 'Entries per second', replicas: 'Replicas',
    behind: 'Behind', plans: 'Plans',
  }, partition => partition.slots > 0 && !partition.leader);
  fill(find('partition-servers'), data.servers,
    { id: 'Server', state: 'State', zone: 'Zone', use: 'Use', replicas: 'Replicas', leaders: 'Leaders' },
    server => server.state === 'silent');
  setTimeout(askPartitions, 2000);
}

function show(data) {
  const state = data.leader ? `${data.leader} leads` : data.wasRemoved ? `${data.server} was removed` : 'no leader';
  document.title = `${data.group ?? 'Raft'}: ${state}`;
  find('group').textContent = data.group ?? 'Raft';
  find('groups').replaceChildren(...(data.groups ?? []).filter(name => name !== data.group)
    .map(name => element('a', name, { href: `?group=${encodeURIComponent(name)}` })));
  const source = `This page is from ${data.server ?? 'a server'}.`;
  find('summary').textContent = data.wasRemoved
    ? `${data.server} was removed from the group, and hears no more of it. Open the page of a member: `
      + `${data.members.map(member => member.id).join(', ')}. To have ${data.server} back, add it there.`
    : data.leader ? `${data.leader} leads term ${data.term}. ${data.commitIndex} entries are committed. ${source}`
    : `No leader is known in term ${data.term ?? '?'}. ${source}`;
  find('summary').className = data.leader || data.wasRemoved ? '' : 'bad';
  document.body.classList.toggle('may-operate', data.mayOperate && !data.wasRemoved);

  // A button must stay in place while somebody presses it.
  if (!find('members').matches(':active')) {
    find('members').replaceChildren(...(data.members ?? []).map(member => memberRow(member, data)));
  }
  if (data.isPartitioned && find('partitioned').hidden) {
    find('partitioned').hidden = false;
    askPartitions();
  }
  showMoments(data);
  showServer(data);
  find('events').replaceChildren(...data.events.map(event => {
    const line = element('li', '', { class: event.isWarning ? 'bad' : '' });
    line.append(element('time', clock(event.time)), event.text);
    return line;
  }));
  find('main').hidden = false;
}

async function ask() {
  try {
    const answer = await send('GET', '/dashboard');
    find('login').hidden = answer.status !== 401;
    if (answer.ok) {
      const data = await answer.json();
      show(data);
      trouble(refusal ?? data.integrity?.problem);
    } else {
      trouble((await answer.json()).error);
    }
  } catch {
    trouble('This server does not answer. The page tries again every second.');
  }
  setTimeout(ask, 1000);
}

find('login').addEventListener('submit', event => {
  event.preventDefault();
  sessionStorage.setItem('token', find('token').value);
  find('token').value = '';
});
find('add').addEventListener('submit', event => {
  event.preventDefault();
  const [id, address] = [find('new-id').value, find('new-address').value];
  operate(`Add ${id} at ${address} to the group?`, 'PUT',
    `/members/${encodeURIComponent(id)}?address=${encodeURIComponent(address)}`);
});
find('take-snapshot').addEventListener('click', () => operate('Have this server take a snapshot?', 'POST', '/snapshots'));
ask();
