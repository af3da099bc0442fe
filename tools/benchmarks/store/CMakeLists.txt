# storebench measures the store alone.
rmq_program(NAME storebench SRCS storebench.cc cost.cc raw_file.cc store_load.cc suite.cc
            DEPS rmq::apps rmq::store)
target_include_directories(storebench PRIVATE ${PROJECT_SOURCE_DIR}/tools)
# timerbench does the same for delayed messages.
rmq_program(NAME timerbench SRCS timerbench.cc cost.cc DEPS rmq::apps rmq::store)
target_include_directories(timerbench PRIVATE ${PROJECT_SOURCE_DIR}/tools)
