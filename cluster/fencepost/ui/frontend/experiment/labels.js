// Messages name a setting by its path in the YAML. Beside the form, they use its labels instead.

/** A path, such as `steps/kill/at` or `clients/shop: config/linger.ms`. Without a slash, it must begin the message. */
const PATH = /(?<![\w/'-])(?:cluster|clients|steps|expect|measure)(?:(?:\/|: (?=config\/))[\w.-]*\w)+|^\w+(?=: )/g;

/** The label of each group and field, by its path. @param {SettingGroup[]} groups */
function labelsByPath(groups) {
  /** @type {Map<string, string>} */ const labels = new Map();
  for (const { path, title, settings } of groups) {
    labels.set(path, `“${title}”`);
    for (const setting of settings) labels.set(setting.path, `“${setting.label}” of “${title}”`);
  }
  return labels;
}

/** A path that the form lacks is kept. @param {string} message @param {SettingGroup[]} groups */
export function withLabels(message, groups) {
  const labels = labelsByPath(groups);
  return message.replace(PATH, (path) => labels.get(path.replace(": ", "/")) ?? path);
}
