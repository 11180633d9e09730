using System.Collections;
using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Raft.Actors.Protocol.Primitives;
using Raft.TestKit;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Collections;

/// <summary>
/// Writes a random value with one release, and reads it with another that has renamed, added or removed properties. Every store
/// must return the same meaning or refuse, and may refuse only what looks like an undeclared rename.
/// </summary>
[Trait("Category", TestSeed.Category)]
public sealed class GeneratedRenameTests
{
    private const int Count = 30;
    private const string Usings = "using System.Collections.Generic; using Microsoft.Extensions.Configuration; using Raft;";

    private static readonly ValueRelease[] Releases =
        [.. Enumerable.Range(0, Count).Select(static number => new ValueRelease((TestSeed.Value % 1_000_000 * Count) + number))];

    private static readonly Lazy<Assembly> Compiled = new(Compile);

    [Theory]
    [InlineData(nameof(ReadTable))]
    [InlineData(nameof(ReadRestoredTable))]
    [InlineData(nameof(ReadDictionary))]
    [InlineData(nameof(ReadSharedSettings))]
    public void Value_keeps_its_meaning_or_is_refused(string store)
    {
        var method = typeof(GeneratedRenameTests).GetMethod(store, BindingFlags.Static | BindingFlags.NonPublic)!;
        var outcomes = new HashSet<bool>();
        foreach (var release in Releases)
        {
            outcomes.Add(Run(method, release, isRollback: false));
            outcomes.Add(Run(method, release, isRollback: true));
        }

        Assert.Equal(2, outcomes.Count);
    }

    /// <summary>Returns whether the value was refused.</summary>
    private static bool Run(MethodInfo store, ValueRelease release, bool isRollback)
    {
        var writer = Compiled.Value.GetType(release.RootOf(isNewer: isRollback))!;
        var reader = Compiled.Value.GetType(release.RootOf(isNewer: !isRollback))!;
        var written = Create(writer, new Random(release.Seed));
        var read = store.MakeGenericMethod(writer, reader).Invoke(null, BindingFlags.DoNotWrapExceptions, null, [written], null);

        // The older type cannot have declared a property that it does not know.
        var edits = release.Edits;
        var isRemovalUndeclared = edits.Contains(PropertyEdit.Remove)
            || (isRollback && edits.Contains(PropertyEdit.DeclaredRemove));
        var mayRefuse = edits.Contains(PropertyEdit.Rename) || (edits.Contains(PropertyEdit.Add) && isRemovalUndeclared);
        Assert.True(
            read is null ? mayRefuse : MeaningOf(written).SequenceEqual(MeaningOf(read)),
            $"{(read is null ? "Refused" : "Misread")} as {reader}:\n{release}");
        return read is null;

        IEnumerable<string> MeaningOf(object value) => Flatten(
            "Value", value, property => property.Name.TrimEnd('x') is var name && !release.Unshared.Contains(name) ? name : null);
    }

    private static object? ReadTable<TWritten, TRead>(TWritten value)
        where TWritten : notnull
        where TRead : notnull
    {
        var group = Store(value);
        group.Deploy(static () => new Scripted<Table<int, TRead>>());
        group.Advance(seconds: 5);
        return group.Status.ReleaseConflict is null ? ReadRow<TRead>(group) : null;
    }

    private static object? ReadRestoredTable<TWritten, TRead>(TWritten value)
        where TWritten : notnull
        where TRead : notnull
    {
        var backup = Store(value).BackUp();
        var group = new ScriptedGroup(1, static () => new Scripted<Table<int, TRead>>());
        group.Advance(seconds: 5);
        var id = Assert.IsType<RestoreBegun>(group.Ask(new BeginRestore(backup.Length, Crc32C.Of(backup)))).RestoreId;
        group.Ask(new RestoreBlock(id, 0, backup));
        group.Ask(new PrepareRestore(id));
        group.Advance(seconds: 1);
        if (Assert.IsType<RestorePrepared>(group.Ask(new PrepareRestore(id))) != new RestorePrepared())
        {
            return null;
        }

        Assert.IsType<SnapshotRestored>(group.Ask(new CompleteRestore(id)));
        group.Advance(seconds: 5);
        return ReadRow<TRead>(group);
    }

    private static object? ReadDictionary<TWritten, TRead>(TWritten value)
        where TWritten : notnull
        where TRead : notnull
    {
        // The test group's calls return completed tasks.
        var group = RaftTestGroup.ForDictionaries(servers: 1);
        Assert.True(group.GetDictionary<int, TWritten>("values").SetAsync(1, value).IsCompletedSuccessfully);
        var read = group.GetDictionary<int, TRead>("values").GetAsync(1);
        return read.Exception?.InnerException is InvalidDataException ? null : read.Result!.Value;
    }

    private static object? ReadSharedSettings<TWritten, TRead>(TWritten value)
        where TWritten : notnull
        where TRead : class
    {
        using var host = new SettingsHost(static (services, settings) => services.Configure<TRead>(settings.GetSection("Value")));
        host.Write(Flatten(
            "Value", value, static one => one.GetCustomAttribute<ConfigurationKeyNameAttribute>()?.Name ?? one.Name));
        try
        {
            return host.Read<TRead>();
        }
        catch (OptionsValidationException)
        {
            return null;
        }
    }

    private static ScriptedGroup Store<TRow>(TRow row)
        where TRow : notnull
    {
        var group = new ScriptedGroup(1, static () => new Scripted<Table<int, TRow>>());
        group.Do((Scripted<Table<int, TRow>> release) => release.Data[1] = row);
        group.Advance(seconds: 5);
        return group;
    }

    private static TRow ReadRow<TRow>(ScriptedGroup group)
        where TRow : notnull => group.Get(static (Scripted<Table<int, TRow>> release) => release.Data[1]);

    /// <summary>Creates a value in which nothing has its default.</summary>
    private static object Create(Type type, Random random) => Type.GetTypeCode(type) switch
    {
        TypeCode.Int64 => random.NextInt64(1, 1000),
        TypeCode.String => $"text{random.Next(1000)}",
        TypeCode.Boolean => true,
        _ => Fill(Activator.CreateInstance(type)!, random),
    };

    private static object Fill(object value, Random random)
    {
        var type = value.GetType();
        switch (value)
        {
            case IList list:
                list.Add(Create(type.GenericTypeArguments[0], random));
                break;
            case IDictionary dictionary:
                dictionary.Add("key", Create(type.GenericTypeArguments[1], random));
                break;
            default:
                Array.ForEach(type.GetProperties(), property => property.SetValue(value, Create(property.PropertyType, random)));
                break;
        }

        return value;
    }

    /// <summary>Returns the scalars of a value as settings, without the properties that get no name.</summary>
    private static IEnumerable<string> Flatten(string path, object? value, Func<PropertyInfo, string?> nameOf) => value switch
    {
        null or string or ValueType => [$"{path}={value}"],
        IList list => list.Cast<object>().SelectMany((item, index) => Flatten($"{path}:{index}", item, nameOf)),
        IDictionary items => items.Keys.Cast<string>().SelectMany(key => Flatten($"{path}:{key}", items[key], nameOf)),
        _ => value.GetType().GetProperties().SelectMany(
            property => nameOf(property) is { } name ? Flatten($"{path}:{name}", property.GetValue(value), nameOf) : []),
    };

    private static Assembly Compile()
    {
        string[] assemblies =
        [
            "System.Private.CoreLib", "System.Runtime", "System.Collections", "Raft.Actors",
            "Microsoft.Extensions.Configuration.Abstractions",
        ];
        var references = assemblies.Select(static name => MetadataReference.CreateFromFile(Assembly.Load(name).Location));
        var syntax = CSharpSyntaxTree.ParseText(Usings + string.Concat<ValueRelease>(Releases));
        using var image = new MemoryStream();
        var result = CSharpCompilation.Create("Values", [syntax], references, new(OutputKind.DynamicallyLinkedLibrary))
            .Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics.Take(5)));
        return Assembly.Load(image.ToArray());
    }
}
