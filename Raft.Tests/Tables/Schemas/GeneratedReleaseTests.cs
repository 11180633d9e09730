using System.Globalization;
using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Schemas.Generated;

namespace Raft.Tests.Tables.Schemas;

public sealed class GeneratedReleaseTests(ITestOutputHelper output)
{
    private const int PairsPerAssembly = 50;

    private const string Preamble = """
        #nullable enable annotations
        using System;
        using System.Collections.Generic;
        using System.Runtime.InteropServices;
        using System.Text.Json;
        using System.Text.Json.Serialization;
        using Raft;

        public sealed class Negating : JsonConverter<int>
        {
            public override int Read(ref Utf8JsonReader json, Type type, JsonSerializerOptions _) => -json.GetInt32();
            public override void Write(Utf8JsonWriter json, int value, JsonSerializerOptions _) => json.WriteNumberValue(-value);
        }

        """;

    private static readonly MetadataReference[] References = Array.ConvertAll(
        ["System.Private.CoreLib", "System.Runtime", "System.Collections", "System.Text.Json", "Raft.Actors", "Raft.Tables"],
        static (string name) => MetadataReference.CreateFromFile(Assembly.Load(name).Location));

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Random_release_is_refused_or_keeps_every_value()
    {
        var first = ReadSetting("RAFT_TEST_FIRST_RELEASE") ?? 1;
        var count = ReadSetting("RAFT_TEST_RELEASES") ?? PairsPerAssembly;

        var outcomes = Enumerable.Range(first, count).Chunk(PairsPerAssembly).SelectMany(Run).ToList();

        output.WriteLine(string.Join(", ", outcomes.CountBy(static outcome => outcome)));
        Assert.Equal(["corrected", "kept", "refused"], outcomes.Distinct().Order(StringComparer.Ordinal));
    }

    private static int? ReadSetting(string name) =>
        Environment.GetEnvironmentVariable(name) is { } setting ? int.Parse(setting, CultureInfo.InvariantCulture) : null;

    private static Assembly Compile(string name, IEnumerable<object> sources, int defaultValue = ReleaseTrial.FirstDefault)
    {
        var defaults = $"public static class Defaults {{ public const int Value = {defaultValue}; }} public class {name};";
        var syntax = CSharpSyntaxTree.ParseText(Preamble + defaults + string.Concat(sources));
        using var image = new MemoryStream();
        var result = CSharpCompilation.Create(name, [syntax], References, new(OutputKind.DynamicallyLinkedLibrary)).Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics.Take(5)));
        return Assembly.Load(image.ToArray());
    }

    private static bool HasDefault(string source) => source.Contains(ReleaseSource.MissingValueMark, StringComparison.Ordinal);

    private static string Declare(string source) =>
        source.Replace(ReleaseSource.MissingValueMark, $"[MissingValue({ReleaseTrial.CorrectedDefault})]");

    private IEnumerable<string> Run(int[] seeds)
    {
        var before = Array.ConvertAll(seeds, static seed => new ReleaseSource(seed));
        var after = Array.ConvertAll(seeds, static seed => new ReleaseSource(seed));
        var edits = Array.ConvertAll(after, static source => new ReleaseEdits(source));
        var older = Compile($"Older{seeds[0]}", before);
        var newer = Compile($"Newer{seeds[0]}", after);
        var withDefaults = after.Select(static source => $"{source}").Where(HasDefault).ToList();
        var corrected = Compile($"Corrected{seeds[0]}", withDefaults, ReleaseTrial.CorrectedDefault);
        var declared = new Lazy<Assembly>(() => Compile($"Declared{seeds[0]}", withDefaults.Select(Declare), defaultValue: 7));
        foreach (var (i, seed) in seeds.Index())
        {
            var entry = $"{before[i].Namespace}.Entry";
            var outcome = "failed";
            if (Record.Exception(RunTrials) is { } failure)
            {
                output.WriteLine($"Seed {seed} ({string.Join(", ", edits[i].Names)}): {failure.Message}\n{before[i]}{after[i]}");
            }

            yield return outcome;

            void RunTrials()
            {
                new ProjectionTrial(seed, older.GetType(entry)!, newer.GetType(entry)!, edits[i].Unshared).Run();
                var isKept = CreateTrial().Run();
                if (corrected.GetType(entry) is not { } third)
                {
                    outcome = isKept ? "kept" : "refused";
                    return;
                }

                CreateTrial().RunCorrection(third, () => declared.Value.GetType(entry)!);
                outcome = "corrected";
            }

            ReleaseTrial CreateTrial() => new(seed, older.GetType(entry)!, newer.GetType(entry)!, edits[i]);
        }
    }
}
