// SPDX-License-Identifier: Apache-2.0
// Writes a payload with File.AppendAllBytes or File.WriteAllBytes. See ../README.md.
using System;
using System.IO;

var (how, path, data) = (args[0], args[1], File.ReadAllBytes(args[2]));
Console.OpenStandardError().Write("pause\n"u8);
Console.OpenStandardInput().ReadByte();
try
{
    if (how == "replace")
        File.WriteAllBytes(path, data);
    else if (how == "append")
        File.AppendAllBytes(path, data);
    else
    {
        using var file = new FileStream(path, FileMode.Append);
        file.Write(data);
        file.Flush(flushToDisk: true);
    }
    return 0;
}
catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
{
    Console.Error.WriteLine(error.Message);
    return 1;
}
