// SPDX-License-Identifier: Apache-2.0
// Runs many tools of Apache Kafka in one virtual machine, for a shell test. Each line of input has a class and its arguments,
// with tabs between them. The tool reads DIRECTORY/in and writes DIRECTORY/out and DIRECTORY/said. The answer is its exit status.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

final class ToolServer {
    public static void main(String[] arguments) throws Exception {
        Path directory = Path.of(arguments[0]);
        PrintStream answers = System.out;
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            String[] words = line.split("\t");
            Tool tool = Tool.runWith(Files.readString(directory.resolve("in")), words[0], Arrays.copyOfRange(words, 1, words.length));
            Files.writeString(directory.resolve("out"), tool.printed);
            Files.writeString(directory.resolve("said"), tool.said);
            answers.println(tool.status);
        }
        Runtime.getRuntime().halt(0); // Some tools leave threads behind.
    }
}
