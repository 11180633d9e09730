// The bearer token, which is kept until the tab closes.
const storageKey = 'token';

/** Whether requests use HTTPS or stay on this machine. Otherwise a token would cross the network in clear text. */
export const maySendToken = window.isSecureContext;

export const getToken = () => maySendToken ? sessionStorage.getItem(storageKey) : null;

export const clearToken = () => sessionStorage.removeItem(storageKey);

/** Stores a token. Throws if a request's header could not carry it. */
export function setToken(text) {
  const token = text.trim();
  if (!token) throw new Error('The token is empty.');
  const [invalid] = token.match(/[^ -~]/u) ?? [];
  if (invalid) {
    const code = invalid.codePointAt(0).toString(16).toUpperCase().padStart(4, '0');
    throw new Error(`A token cannot contain the character ${invalid} (U+${code}). Paste it as plain text, without quotes.`);
  }
  sessionStorage.setItem(storageKey, token);
}
