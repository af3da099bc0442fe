rmq_library(NAME filter
  SRCS like_pattern.cc sql_builder.cc sql_expression.cc sql_parser.cc sql_token.cc sql_value.cc
       canonical_expression.cc tag_expression.cc
  DEPS rmq::wire)
rmq_test(NAME filter_test
  SRCS sql_expression_test.cc tag_expression_test.cc
  DEPS rmq::filter)
