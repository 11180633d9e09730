'use strict';

// Polls /dashboard once per second and renders it. All strings come from the network, so they are set as text, never as HTML.
const colors = ['#4c8dff', '#f0a04b', '#3fb37f', '#c678dd', '#e06c75', '#56b6c2', '#b8a13a'];
const svg = 'http://www.w3.org/2000/svg';

function svgElement(name, attributes) {
  const node = document.createElementNS(svg, name);
  Object.entries(attributes).forEach(([key, value]) => node.setAttribute(key, value));
  return node;
}

const rounded = value => value.toFixed(value < 10 ? 1 : 0);
const age = value => value < 2000 ? `${value} ms` : value < 120000 ? `${Math.round(value / 1000)} s` : `${Math.round(value / 60000)} min`;
const clock = time => new Date(time).toLocaleTimeString();

// Asks for confirmation, sends an admin request, and shows the error if it fails.
async function operate(confirmation, method, path) {
  if (!await confirmAction(confirmation)) return;
  try {
    const response = await send(method, path);
    const body = await response.json();
    operationError = response.ok ? null : body.error;
  } catch {
    operationError = 'The server did not respond. The operation may or may not have been applied.';
  }
  showError(operationError);
}

let operationError = null;

function memberRow(member, data) {
  const row = element('tr', '');
  const server = element('td', '');
  server.append(member.page && member.id !== data.server
    ? element('a', member.id, { href: new URL(location.search, member.page), title: `Dashboard of ${member.id}` })
    : member.id);
  server.append(element('small', member.address + (member.software ? `, version ${member.software.split('+')[0]}` : '')));
  if (member.build) server.append(element('small', `${member.build.build.replace(/\+\w+/, '')}, ${member.build.runtime}`));
  // Without a leader, only the survey of all servers knows who responds.
  if (member.role === 'unknown') member.role = stateOf(data.group, member.id) ?? member.role;
  const isLeader = member.role === 'leader';
  const role = element('td', member.role, { class: { leader: 'leads', follower: '', unknown: '' }[member.role] ?? 'bad' });
  if (!member.votes) role.append(element('small', 'nonvoter'));
  const checked = data.integrity?.lastCheck?.replicas.find(replica => replica.id === member.id)?.outcome;
  if (checked === 'outvoted' || checked === 'differs') role.append(element('small', 'state diverged', { class: 'bad' }));
  // A leader knows nothing of a server that has not responded since its election.
  const isKnown = isLeader || member.lastContactMs != null;
  const match = element('td', isKnown ? member.matchIndex : 'unknown', { 'data-name': 'Match index' });
  const lag = data.commitIndex - member.matchIndex;
  if (isKnown && lag > 0) match.append(element('small', `${lag} behind`));
  if (member.snapshot) {
    match.append(element('small', `receiving snapshot: ${member.snapshot.summary}`));
    match.append(element('progress', '', { max: 100, value: member.snapshot.percent }));
  }
  let contact = '';
  if (data.leader && !isLeader) contact = isKnown ? `${age(member.lastContactMs)} ago` : 'before this term';
  row.append(server, role, match, element('td', contact, { 'data-name': 'Last contact' }), operations(member, data));
  return row;
}

// A leader that has lost its majority still responds for a moment, so the survey counts too.
function hasQuorum(data) {
  const members = cluster?.groups.find(one => one.name === data.group)?.members;
  const voters = (data.members ?? []).filter(member => member.votes);
  const lost = voters.filter(voter => members?.find(member => member.id === voter.id)?.state === 'unreachable');
  return Boolean(data.leader) && 2 * lost.length < voters.length;
}

function operations(member, data) {
  const cell = element('td', '', { class: 'operate' });
  const id = encodeURIComponent(member.id);
  const add = (text, confirmation, method, path) => {
    const button = element('button', text);
    button.disabled = !hasQuorum(data);
    button.addEventListener('click', () => operate(confirmation, method, path));
    cell.append(button, ' ');
  };
  if (member.votes && member.role === 'follower') {
    add('Make leader', `Transfer leadership to ${member.id}?`, 'POST', `/leader?to=${id}`);
  }
  // The last voter can neither be demoted nor removed.
  if (member.votes && data.members.filter(one => one.votes).length === 1) return cell;
  if (member.votes) add('Demote', `Demote ${member.id} to nonvoter? It keeps its data.`, 'POST', `/members/${id}/demote`);
  else if (member.role === 'follower') add('Promote', `Promote ${member.id} to voter?`, 'POST', `/members/${id}/promote`);
  add('Remove', `Remove ${member.id} from the group?`, 'DELETE', `/members/${id}`);
  return cell;
}

// Returns the next 1, 2 or 5 times a power of ten.
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map(factor => factor * power).find(step => step >= value);
}

// Draws time series as lines between two axes, with gaps where samples are missing.
function drawLines(chart, period, series) {
  const top = roundUp(Math.max(1, ...series.flatMap(line => line.points.map(point => point[1]))));
  const grid = [0, 50].map(y => svgElement('polyline', { points: `0,${y} 100,${y}`, class: 'grid' }));
  const drawn = series.flatMap(line => {
    const parts = [];
    let before = -Infinity;
    for (const [time, value] of line.points) {
      const point = `${period.xOf(time).toFixed(2)},${(100 - value / top * 100).toFixed(1)}`;
      // A line needs two points, so the first is doubled. A lone sample then shows as a dot.
      if (time - before > 12000) parts.push([point]);
      parts.at(-1).push(point);
      before = time;
    }
    return parts.map(points =>
      svgElement('polyline', { points: points.join(' '), class: `${line.style} ${points.length === 2 ? 'dot' : ''}` }));
  });
  chart.setAttribute('viewBox', '0 0 100 100');
  chart.setAttribute('preserveAspectRatio', 'none');
  chart.replaceChildren(...grid, ...drawn);
  const label = (axis, texts) => axis.replaceChildren(...texts.map(text => element('span', text)));
  label(chart.previousElementSibling, [top, top / 2, 0].map(value => value.toLocaleString()));
  label(chart.nextElementSibling, [period.from, (period.from + period.to) / 2, period.to].map(clock));
}

function showHistory(data) {
  // The charts span the samples that there are, up to ten minutes, so that a new server's are readable too.
  const samples = data.samples;
  const to = samples.at(-1)?.time ?? data.now;
  const from = Math.min(samples[0]?.time ?? to, to - 5000);
  const period = { from, to, xOf: time => (time - from) / (to - from) * 100 };
  find('history-title').textContent = `Last ${age(to - from)}`;

  const rates = samples.slice(1).map((sample, i) =>
    [sample.time, Math.max(0, sample.commitIndex - samples[i].commitIndex) * 1000 / (sample.time - samples[i].time)]);
  drawLines(find('rates'), period, [{ points: rates.length ? [[from, rates[0][1]], ...rates] : [], style: '' }]);
  const peak = Math.max(...rates.map(point => point[1]));
  find('rate').textContent = rates.length ? `${rounded(rates.at(-1)[1])}, peak ${rounded(peak)}` : '';

  const timed = samples.filter(sample => sample.medianMs != null);
  drawLines(find('latencies'), period, [
    { points: timed.map(sample => [sample.time, sample.medianMs]), style: '' },
    { points: timed.map(sample => [sample.time, sample.slowestMs]), style: 'two' },
  ]);
  const last = timed.at(-1);
  find('times').replaceChildren(...last
    ? [element('span', `median ${rounded(last.medianMs)}`, { class: 'one' }), ', ',
      element('span', `max ${rounded(last.slowestMs)}`, { class: 'two' })]
    : ['no commands yet']);

  const names = [...new Set(samples.map(sample => sample.leader).filter(Boolean))].sort();
  const color = name => colors[names.indexOf(name) % colors.length];
  find('leaders').setAttribute('viewBox', '0 0 100 1');
  find('leaders').setAttribute('preserveAspectRatio', 'none');
  find('leaders').replaceChildren(...samples.filter(sample => sample.leader).map(sample => {
    const part = svgElement('rect', {
      x: period.xOf(sample.time - 5100), y: 0, width: period.xOf(from + 5100), height: 1, fill: color(sample.leader),
    });
    const title = svgElement('title', {});
    title.textContent = `${clock(sample.time)}: ${sample.leader}`;
    part.append(title);
    return part;
  }));
  find('leader-names').replaceChildren(...names.flatMap(name => {
    const swatch = svgElement('svg', { viewBox: '0 0 1 1' });
    swatch.append(svgElement('rect', { width: 1, height: 1, fill: color(name) }));
    return [swatch, name];
  }), ...samples.slice(1).some(sample => !sample.leader) ? [' (grey: no leader)'] : []);
}

function showServer(data) {
  const facts = [
    ['Id', data.server ?? 'unknown'],
    ['Log', data.lastLogIndex >= data.firstLogIndex ? `entries ${data.firstLogIndex} to ${data.lastLogIndex}` : 'empty'],
    ['Applied', data.lastApplied ?? 'none'],
    ['Snapshot', data.snapshot ? `up to entry ${data.snapshot.index}, ${bytes(data.snapshot.size)}` : 'none'],
  ];
  if (data.integrity) {
    facts.push(['Last check', data.integrity.lastCheck?.summary ?? data.integrity.notChecked ?? 'none yet']);
    if (data.integrity.repairs) facts.push(['Repairs', data.integrity.repairs]);
  }
  if (data.disk) facts.push(['Disk', `${bytes(data.disk.free)} free of ${bytes(data.disk.total)}`]);
  if (data.archive) facts.push(['Log archive', [data.archive.summary, data.archive.problem].filter(Boolean).join('. ')]);
  if (data.restore) facts.push(['Restore', `${bytes(data.restore.bytesReceived)} of ${bytes(data.restore.bytes)}`]);
  data.dataProgress?.forEach(progress => facts.push(['In progress', progress]));
  if (data.releaseConflict) facts.push(['Data check', data.releaseConflict]);
  if (data.notServing) facts.push(['Not serving', data.notServing]);
  find('server').replaceChildren(...facts.flatMap(([name, value]) => [element('dt', name), element('dd', value)]));
}

function fillTable(table, items, columns, isBad) {
  table.replaceChildren();
  table.createTHead().insertRow().append(...Object.values(columns).map(title => element('th', title)));
  table.createTBody().append(...items.map(item => {
    const row = element('tr', '');
    row.append(...Object.entries(columns).map(([key, title]) => {
      const cell = element('td', '', { 'data-name': title, class: isBad(item, key) ? 'bad' : '' });
      cell.append(item[key]);
      return cell;
    }));
    return row;
  }));
}

// The leader's last status is kept for a moment, but must not contradict a survey that has found it or its quorum gone.
function forgetLostLeader(data) {
  if (!data.leader || (hasQuorum(data) && stateOf(data.group, data.leader) !== 'unreachable')) return;
  data.leader = null;
  data.members.forEach(member => Object.assign(member, { role: 'unknown', lastContactMs: null, snapshot: null }));
}

function show(data) {
  forgetLostLeader(data);
  const state = data.leader ? `leader ${data.leader}` : data.wasRemoved ? `${data.server} was removed` : 'no leader';
  document.title = `${data.group ?? 'Raft'}: ${state}`;
  find('group').textContent = data.group ?? 'Raft';
  find('groups').replaceChildren(...(data.groups ?? []).filter(name => name !== data.group)
    .map(name => element('a', name, { href: `?group=${encodeURIComponent(name)}` })));
  const source = `Served by ${data.server ?? 'a server'}.`;
  find('summary').textContent = data.wasRemoved
    ? `${data.server} was removed from the group and no longer receives updates. Open the dashboard of a member: `
      + `${data.members.map(member => member.id).join(', ')}. You can add ${data.server} back from there.`
    : data.leader ? `${data.leader} is the leader in term ${data.term}. The commit index is ${data.commitIndex}. ${source}`
    : `No leader is known in term ${data.term ?? '?'}. ${source}`;
  find('summary').className = data.leader || data.wasRemoved ? '' : 'bad';
  document.body.classList.toggle('may-operate', data.mayOperate && !data.wasRemoved);
  [...find('add').elements].forEach(control => control.disabled = !hasQuorum(data));
  find('needs-leader').hidden = hasQuorum(data) || !data.mayOperate || data.wasRemoved;

  // Do not replace the rows while a button is pressed, or the click would be lost.
  if (!find('members').matches(':active')) {
    find('members').replaceChildren(...(data.members ?? []).map(member => memberRow(member, data)));
  }
  showHistory(data);
  showServer(data);
  find('events').replaceChildren(...data.events.map(event => {
    const line = element('li', '', { class: event.isWarning ? 'bad' : '' });
    line.append(element('time', clock(event.time)), event.text);
    return line;
  }));
  find('main').hidden = false;
}

let cluster = null;

function stateOf(group, server) {
  return cluster?.groups.find(one => one.name === group)?.members.find(member => member.id === server)?.state;
}

function showCluster() {
  find('verdict').textContent = cluster.verdict;
  find('verdict').className = cluster.state;
  find('advice').textContent = `Advice: ${cluster.advice.join('. ')}.`;
  find('advice').hidden = cluster.advice.length === 0;
  const servers = [...new Set(cluster.groups.flatMap(group => group.members.map(member => member.id)))].sort();
  const rows = cluster.groups.map(group => ({
    group,
    name: element('a', group.name, { href: `?group=${encodeURIComponent(group.name)}` }),
    tolerance: group.tolerance < 0 ? (group.isAwaitingRestore ? 'waits' : 'no quorum') : group.tolerance,
    ...Object.fromEntries(servers.map(id => [`on ${id}`, stateOf(group.name, id) ?? ''])),
  }));
  const columns = { name: 'Group', tolerance: 'May fail', ...Object.fromEntries(servers.map(id => [`on ${id}`, id])) };
  fillTable(find('cluster'), rows, columns, (row, key) => row.group.problem && !['leader', 'follower'].includes(row[key]));
}

// Polled separately, because this request waits for unreachable servers. An outdated verdict is never left on the page.
async function pollCluster() {
  cluster = await send('GET', 'cluster', 20000).then(response => response.ok ? response.json() : null).catch(() => null);
  find('overview').hidden = !cluster;
  if (cluster && !find('cluster').matches(':active')) showCluster();
  setTimeout(pollCluster, 2000);
}

async function poll() {
  try {
    const response = await send('GET', '/dashboard');
    find('login').hidden = response.status !== 401;
    if (response.ok) {
      const data = await response.json();
      show(data);
      showError(operationError ?? data.integrity?.problem);
    } else {
      showError((await response.json()).error);
    }
  } catch {
    showError('This server is not responding. Retrying every second.');
  }
  setTimeout(poll, 1000);
}

find('add').addEventListener('submit', event => {
  event.preventDefault();
  const [id, address] = [find('new-id').value, find('new-address').value];
  operate(`Add ${id} at ${address} to the group?`, 'PUT',
    `/members/${encodeURIComponent(id)}?address=${encodeURIComponent(address)}`);
});
find('take-snapshot').addEventListener('click', () => operate('Take a snapshot on this server?', 'POST', '/snapshots'));
poll();
pollCluster();
