// What this browser remembers: theme, language, zone, mode, cluster.

export function preference(name) {
  try {
    return localStorage.getItem(`rocketmq.${name}`) ?? "";
  } catch {
    return ""; // The browser forbids storage.
  }
}

export function prefer(name, value) {
  try {
    localStorage.setItem(`rocketmq.${name}`, value);
  } catch {
    // The browser forbids storage.
  }
}

export const applyTheme = () => (document.documentElement.dataset.theme = preference("theme"));
