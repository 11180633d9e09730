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
        var setting = Environment.GetEnvironmentVariable("RAFT_TEST_RELEASES");
        var count = setting is null ? PairsPerAssembly : int.Parse(setting, CultureInfo.InvariantCulture);

        var outcomes = Enumerable.Range(1, count).Chunk(PairsPerAssembly).SelectMany(Run).ToList();

        output.WriteLine(string.Join(", ", outcomes.CountBy(static outcome => outcome)));
        Assert.Equal(["kept", "refused"], outcomes.Distinct().Order(StringComparer.Ordinal));
    }

    private static Assembly Compile(string name, IEnumerable<ReleaseSource> sources)
    {
        var syntax = CSharpSyntaxTree.ParseText(Preamble + string.Concat(sources));
        using var image = new MemoryStream();
        var result = CSharpCompilation.Create(name, [syntax], References, new(OutputKind.DynamicallyLinkedLibrary)).Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics.Take(5)));
        return Assembly.Load(image.ToArray());
    }

    private IEnumerable<string> Run(int[] seeds)
    {
        var before = Array.ConvertAll(seeds, static seed => new ReleaseSource(seed));
        var after = Array.ConvertAll(seeds, static seed => new ReleaseSource(seed));
        var edits = Array.ConvertAll(after, static source => new ReleaseEdits(source));
        var older = Compile($"Older{seeds[0]}", before);
        var newer = Compile($"Newer{seeds[0]}", after);
        foreach (var (i, seed) in seeds.Index())
        {
            var entry = $"{before[i].Namespace}.Entry";
            var outcome = "failed";
            var trial = new ReleaseTrial(seed, older.GetType(entry)!, newer.GetType(entry)!, edits[i]);
            if (Record.Exception(() => outcome = trial.Run() ? "kept" : "refused") is { } failure)
            {
                output.WriteLine($"Seed {seed} ({string.Join(", ", edits[i].Names)}): {failure.Message}\n{before[i]}{after[i]}");
            }

            yield return outcome;
        }
    }
}
