executable('answers', 'topicfs.c', dependencies: [answers_dep, secure_dep])
