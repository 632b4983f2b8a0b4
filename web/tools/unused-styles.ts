import type { Rule } from 'postcss';

/** PatternFly's sheets bring these along. Remove one here before you use it. */
const UNUSED =
  /\.pf-(v6-(theme-(high-contrast|glass|felt)|pficon|c-(drawer|badge|breadcrumb))|m-(dock|display-lg|stateful|typeahead|split-button|drill|flyout|favorite))/;

/** A class inside of `:not()`, or in a list of alternatives, is not required. */
const needsUnused = (selector: string) => UNUSED.test(selector.replace(/:not\(.*\)|\(.*,.*\)/gs, ''));

export const unusedStyles = {
  postcssPlugin: 'unused-styles',
  Rule(rule: Rule) {
    if (rule.selectors.every(needsUnused)) rule.remove();
  },
};
