// URLs are relative to the page, because an application may serve it under any path.

/** Returns a query string with its question mark, or nothing. Empty parameters are left out. */
export function query(parameters) {
  const pairs = Object.entries(parameters).filter(([, value]) => value != null && value !== '');
  const text = pairs.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('&');
  return text && `?${text}`;
}

/** Returns the path of a group's endpoint. Without a group, the server picks its default one. */
export const groupPath = (group, path) => group ? `groups/${encodeURIComponent(group)}/${path}` : path;

export const serversUrl = group => `./${query({ group })}`;

export const dataUrl = parameters => `data.html${query(parameters)}`;
