- id: zabcheck-gate
  name: zabcheck gate
  description: Run the model checks and trace validations in zabcheck.toml
  entry: zabcheck gate
  language: python
  additional_dependencies: [--only-binary=z3-solver] # passed to pip, which would otherwise compile z3 on some systems
  pass_filenames: false
