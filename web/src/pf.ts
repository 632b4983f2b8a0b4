// The only import of PatternFly. A component's style sheet comes with its script, and the package's index
// would bring those of all components.
export * from '@patternfly/react-core/dist/esm/components/Button';
export * from '@patternfly/react-core/dist/esm/components/Card';
export * from '@patternfly/react-core/dist/esm/components/Checkbox';
export * from '@patternfly/react-core/dist/esm/components/Divider';
export * from '@patternfly/react-core/dist/esm/components/Dropdown';
export * from '@patternfly/react-core/dist/esm/components/Form';
export * from '@patternfly/react-core/dist/esm/components/FormSelect';
export * from '@patternfly/react-core/dist/esm/components/HelperText';
export * from '@patternfly/react-core/dist/esm/components/Masthead';
export * from '@patternfly/react-core/dist/esm/components/MenuToggle';
export * from '@patternfly/react-core/dist/esm/components/Modal';
export * from '@patternfly/react-core/dist/esm/components/Page';
export * from '@patternfly/react-core/dist/esm/components/Radio';
export * from '@patternfly/react-core/dist/esm/components/TextArea';
export * from '@patternfly/react-core/dist/esm/components/TextInput';
export * from '@patternfly/react-core/dist/esm/components/Title';
export * from '@patternfly/react-core/dist/esm/components/ToggleGroup';
export * from '@patternfly/react-core/dist/esm/components/Tooltip';
