- id: zabcheck-gate
  name: zabcheck gate
  description: Run the model checks and trace validations in zabcheck.toml
  entry: zabcheck gate
  language: python
  pass_filenames: false
