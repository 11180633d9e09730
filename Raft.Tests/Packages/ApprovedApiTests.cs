using System.Reflection;
using System.Xml.Linq;
using PublicApiGenerator;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Packages;

/// <summary>
/// Guards the packages' public API against accidental changes. <c>.ci/packages</c> does the same for their dependencies.
/// </summary>
public sealed class ApprovedApiTests
{
    private const string ApprovalVariable = "RAFT_APPROVE_API";

    // The excluded attribute names a compiler-generated class, whose number changes with the surrounding code.
    private static readonly ApiGeneratorOptions Options = new()
    {
        IncludeAssemblyAttributes = false,
        ExcludeAttributes = ["System.Runtime.CompilerServices.AsyncIteratorStateMachineAttribute"],
    };

    /// <summary>The projects that are packed as libraries. Templates and tools have no public API.</summary>
    public static TheoryData<string> Packages => [.. RepositoryFiles.All
        .Where(static file => file.EndsWith(".csproj", StringComparison.Ordinal) && HasProperty(file, "IsPackable", "true")
            && !HasProperty(file, "PackageType", "Template") && !HasProperty(file, "PackAsTool", "true"))
        .Select(static file => Path.GetFileNameWithoutExtension(file))];

    [Theory]
    [Trait("Category", LongTest.Category)]
    [MemberData(nameof(Packages))]
    public void Public_API_matches_the_approved_file(string package)
    {
        var file = Path.Combine(RepositoryFiles.Root, "Raft.Tests", "Packages", "Approved", package + ".txt");
        var found = Load(package).GeneratePublicApi(Options).ReplaceLineEndings("\n") + "\n";
        if (Environment.GetEnvironmentVariable(ApprovalVariable) == "1")
        {
            File.WriteAllText(file, found);
        }

        var approved = File.Exists(file) ? File.ReadAllText(file) : string.Empty;

        Assert.True(
            found == approved,
            $"""
            The public API of {package} is not the approved one.
            New:
            {Missing(found, from: approved)}
            Gone:
            {Missing(approved, from: found)}
            If that is right, run this test with {ApprovalVariable}=1, commit {file},
            and say in CHANGELOG.md what users must change.
            """);
    }

    /// <summary>An unused package reference would give users an unnecessary transitive dependency.</summary>
    [Theory]
    [MemberData(nameof(Packages))]
    public void Every_dependency_is_used(string package)
    {
        var used = Load(package).GetReferencedAssemblies().Select(static assembly => assembly.Name);
        var declared = XDocument
            .Load(Path.Combine(RepositoryFiles.Root, RepositoryFiles.DirectoryOf(package), package + ".csproj"))
            .Descendants()
            .Where(static element => element.Name.LocalName is "PackageReference" or "ProjectReference")
            .Where(static element => element.Attribute("PrivateAssets") is null)
            .Select(static element => element.Attribute("Include")!.Value)
            // This reference only raises the version of a transitive dependency.
            .Where(static name => name != "System.Linq.Async")
            // The AWS SDK loads this one by name.
            .Where(static name => name != "AWSSDK.SecurityToken")
            // The assemblies of these packages have other names.
            .Select(static name => name == "SQLitePCLRaw.bundle_e_sqlite3" ? "SQLitePCLRaw.batteries_v2" : name)
            .Select(static name => name == "ZstdSharp.Port" ? "ZstdSharp" : name)
            .Select(static name => name.Contains('/', StringComparison.Ordinal) ? Path.GetFileNameWithoutExtension(name) : name);

        Assert.Empty(declared.Except(used));
    }

    private static Assembly Load(string package) => package == "Raft.Aspire"
        ? Assembly.LoadFrom(Path.Combine(RepositoryFiles.OutputOf(package), package + ".dll"))
        : Assembly.Load(package);

    private static bool HasProperty(string file, string property, string value) =>
        XDocument.Load(Path.Combine(RepositoryFiles.Root, file)).Descendants(property).Any(element => element.Value == value);

    private static string Missing(string lines, string from) =>
        string.Join('\n', lines.Split('\n').Except(from.Split('\n')).Select(static line => "  " + line.Trim()));
}
