// What this browser remembers: theme, language, zone, mode.

export function preference(name) {
  try {
    return localStorage.getItem(`rocketmq.${name}`) ?? "";
  } catch {
    return ""; // The browser forbids storage.
  }
}

export function prefer(name, value) {
  localStorage.setItem(`rocketmq.${name}`, value);
}
