// The views of a group of persistent actors: its entities, their events and their snapshots.
import { bytes } from '../shared/format.js';
import { digits, readPage } from './api.js';
import { date, detail, linkText, shorten, text } from './cells.js';
import { link } from './route.js';

const eventsLink = (content, { group }, id) => link(content, { group, view: 'events', id });

const snapshotsLink = ({ group }, id) => link('Snapshots', { group, view: 'snapshots', id });

function payload({ payload: json, parts = 1, bytes: size, serializer }) {
  if (json != null) return text(json);
  return detail(parts > 1
    ? `Not shown, because it is too large: it is stored in ${parts} parts.`
    : `Not shown, because it is not JSON: ${size == null ? 'data' : bytes(size)} of serializer ${serializer}.`);
}

const overview = {
  filters: { match: 'Part of the ID' },
  title: () => 'Entities',
  read: (route, signal) => readPage(route, 'entities', signal, body => ({ items: body.entities })),
  keyOf: item => item.entity,
  columns: route => ({
    ID: item => eventsLink(linkText(item.entity), route, item.entity),
    'Highest number': item => digits(item.highest),
    'Deleted up to': item => item.deletedTo ? digits(item.deletedTo) : null,
    Snapshots: item => snapshotsLink(route, item.entity),
  }),
};

const events = {
  filters: { id: 'Entity', match: 'Text to find' },
  title: ({ filters }) => filters.id ? `Events of ${shorten(filters.id)}` : 'Events',
  related: route => route.filters.id && snapshotsLink(route, route.filters.id),
  read: (route, signal) => readPage(route, 'entities/events', signal, body => ({ items: body.events })),
  keyOf: event => digits(event.offset),
  columns: route => ({
    Entity: event => route.filters.id ? null : eventsLink(linkText(event.entity), route, event.entity),
    Number: event => [digits(event.number), detail(`offset ${digits(event.offset)}`)],
    Time: event => date(event.time, { hasMilliseconds: true }),
    Tags: event => event.tags.join(', ') || null,
    Manifest: event => [...new Set([event.manifest, event.adapterManifest])].filter(Boolean).join(', ') || null,
    Payload: payload,
  }),
};

const snapshots = {
  parameters: ['id'],
  required: ['id'],
  title: route => `Snapshots of ${shorten(route.parameters.id)}`,
  related: route => eventsLink('Events', route, route.parameters.id),
  read: (route, signal) =>
    readPage(route, 'entities/snapshots', signal, body => ({ items: body.snapshots }), { id: route.parameters.id }),
  keyOf: snapshot => digits(snapshot.number),
  columns: () => ({
    Number: snapshot => digits(snapshot.number),
    Time: snapshot => date(snapshot.time, { hasMilliseconds: true }),
    Manifest: snapshot => snapshot.manifest || null,
    Payload: payload,
  }),
};

export const entities = {
  views: { entities: overview, events, snapshots },
  menu: route => [
    { text: 'Entities', parameters: { view: 'entities' }, isCurrent: route.view !== events },
    { text: 'Events', parameters: { view: 'events' }, isCurrent: route.view === events },
  ],
};
